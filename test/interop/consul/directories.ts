/** The files of a configuration directory, by name. `TARGET` in a file stands for the address of an HTTP server. */
export type Directory = Readonly<Record<string, string>>

const blocks = String.raw`# The usual form.
service {
  name = "web"
  id   = "web-1"
  port = 0x1F90 // 8080
  tags = ["v2", "traefik.http.routers.web.rule=Host(\"a.example\")",]
  address = "10.0.0.7"
  enable_tag_override = true
  meta {
    "quoted-key" = "caf\u00e9 ☕"
    plain = "tab\tand \\ backslash"
  }
  weights { passing = 5 }
  tagged_addresses {
    wan { address = "203.0.113.7" port = 80 }
  }
  /* The single check comes after the others. */
  check { ttl = "1h" notes = "single" }
  checks { ttl = "1h30m" notes = "first" status = "passing" }
  checks { id = "own-id" name = "Own name" ttl = "2h" status = "warning" }
}`

const assignments = `services = [
  { name = "db", port = 5432, meta = { role = "primary" }, check = { ttl = "1h" }, },
  {
    "name" = "cache"
    checks = [{ ttl = "1h" }, { ttl = "2h" }]
    meta { in_a_list = "1" }
  },
]
"services" { Name = "queue" ID = "queue-1" Port = 5672 }
services = { name = "mail" port = 25 port = 587 tags = ["a"] tags = ["b"] }`

const strings = `checks {
  id = "heredoc"
  name = "$\{HOME} $$\{escaped} $\{A:-b} %{http_code} $\{f("x")}"
  ttl = "1h"
  notes = <<END
line $\{one}
  "two" \\n
END
}
checks {
  name = "indented"
  ttl = "1h"
  notes = <<-END
    a
      b
    END
}`

/** Directories that both Consul and hearsay accept. */
export const DIRECTORIES: Readonly<Record<string, Directory>> = {
  hcl: {
    'blocks.hcl': blocks,
    'assignments.hcl': assignments,
    'strings.hcl': strings,
    'windows.hcl':
      'service {\r\n\tname = "crlf"\r\n\tcheck {\r\n\t\tttl = "1h"\r\n\t\tnotes = <<END\r\na\r\nEND\r\n\t}\r\n}\r\n',
    'json-inside.hcl': '{ "service": { "name": "json", "port": 1, "meta": { "a": "b" } } }',
    'empty.hcl': '# Nothing yet.\n',
  },
  json: {
    'one.json': '{"service": {"name": "web", "port": 80, "tags": ["a\\/b", "\\ud83d\\ude00"], "address": null}}',
    'both.json': '{"service": {"name": "a"}, "services": [{"name": "b"}, {"name": "b", "id": "b2"}]}',
    'pascal.json': '{"Service": {"Name": "api", "Port": 81, "Weights": {"Warning": 3}, "Check": {"TTL": "1h"}}}',
    'wrapped.json': '{"service": [{"name": "converted", "meta": [{"from": "hcl"}], "check": [{"ttl": "1h"}]}]}',
    'checks.json':
      '{"check": {"name": "node", "ttl": "1h"}, "checks": [{"name": "c", "service_id": "web", "ttl": "1h"}]}',
  },
  mixed: {
    '10-node.json': '{"node_meta": {"rack": "r1", "zone": "a"}, "enable_local_script_checks": false}',
    '20-node.hcl': 'node_meta { rack = "r2" zone = "a" role = "web" }\nenable_local_script_checks = true',
    '30-check.hcl': 'check { name = "script" service_id = "web" args = ["true"] interval = "1h" }',
    '40-web.hcl': `service {
      name = "web"
      checks { http = "http://TARGET/" method = "POST" header { x-a = ["1", "2"] } interval = "1h" timeout = "1s" }
      checks { tcp = "TARGET" interval = "1h" }
      checks { alias_service = "db" }
    }`,
    '50-db.json': '{"service": {"name": "db", "token": "unused", "check": {"ttl": "1h"}}}',
    'old.json.bak': '{"service": {"name": "backup"}}',
    'disabled/web.json': '{"service": {"name": "nested"}}',
  },
}
