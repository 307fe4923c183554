// A library for LD_PRELOAD. While the file named by SLOW_DISK_FLAG exists, each flush takes half a second longer.
#include <cstdlib>
#include <sys/syscall.h>
#include <unistd.h>

static int flush(long call, int file) {
  if (access(getenv("SLOW_DISK_FLAG"), F_OK) == 0) usleep(500000);
  return syscall(call, file);
}

extern "C" int fsync(int file) { return flush(SYS_fsync, file); }
extern "C" int fdatasync(int file) { return flush(SYS_fdatasync, file); }
