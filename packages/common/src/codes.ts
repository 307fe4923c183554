// docs/reference/codes.md is generated from this file. After a change, run `npm test -- docs/codes -u`.

/**
 * The catalog of all codes. The type of each entry lists where the code appears: on an error of that class, in an error
 * response of the agent's HTTP API, in a warning, in a finding, or as the reason for a drop.
 */
export interface Codes {
  /**
   * The call's `signal` was aborted.
   * Remedy: None. A write or request that was already sent may still take effect.
   */
  ERR_ABORTED: 'HearsayError'
  /**
   * An address cannot be parsed, resolved or bound. As a warning: a member's tag does not hold a valid port or address.
   * Remedy: Correct the address that the message names. `bind` must be an IP address of this machine.
   */
  ERR_BAD_ADDRESS: 'HearsayError' | 'warning'
  /**
   * The uploaded backup is damaged.
   * Remedy: Restore another copy.
   */
  ERR_BAD_BACKUP: 'http'
  /**
   * A TLS or strict-mode certificate is unreadable, expired, untrusted or unfit for its use, on this node or on a peer.
   * Remedy: Issue a new certificate from an authority or operator that both sides trust, and check the clocks.
   */
  ERR_BAD_CERTIFICATE: 'HearsayError' | 'warning' | 'finding' | 'drop'
  /**
   * A flag, an environment variable or a configuration file is invalid.
   * Remedy: Correct the setting at the location that the message gives. `hearsay validate` checks a configuration.
   */
  ERR_BAD_CONFIG: 'ConfigError' | 'finding' | 'http'
  /**
   * A member sent an invalid network coordinate. Its ack still counts.
   * Remedy: None, unless it persists: then restart that member.
   */
  ERR_BAD_COORDINATE: 'drop'
  /**
   * An encryption key, a private key or a keyring is invalid or not installed, or the key of a stored value is invalid.
   * Remedy: Pass a key of the form that the message describes. Install an encryption key on every member before you use
   * it.
   */
  ERR_BAD_KEY: 'HearsayError' | 'warning'
  /**
   * An option or argument is invalid or unknown. As a warning or finding: `strict.revocations` is not set, a prefix
   * ends with `*`, or only some members of a ring have `requireQuorum`.
   * Remedy: Correct the option that the message names.
   */
  ERR_BAD_OPTION: 'HearsayError' | 'warning' | 'finding'
  /**
   * This node was asked to relay a message, but the route is invalid or its next member is gone. A few are normal
   * whenever members fail.
   * Remedy: If it persists, check the network between this node and the other members.
   */
  ERR_BAD_RELAY: 'drop'
  /**
   * The request is not valid HTTP, or has an invalid parameter or body.
   * Remedy: Correct the field that the message names.
   */
  ERR_BAD_REQUEST: 'http'
  /**
   * In strict mode, a signature is invalid, or is not that of the sender or origin.
   * Remedy: Revoke the member that the warning names. If the sender is not a member, block it in the firewall.
   */
  ERR_BAD_SIGNATURE: 'WireError'
  /**
   * A queue or a limit on concurrent work is full, or another handle or process is using the name or folder. The
   * operation did not run. As a warning or a finding: a handler or hold that does not end is blocking a ring key, or a
   * paused process is blocking the data directory.
   * Remedy: Retry later, or close the other user of the resource. End the work on a ring key sooner, and at once when
   * its signal aborts.
   */
  ERR_BUSY: 'HearsayError' | 'warning' | 'finding'
  /**
   * A member is silent, so caches cannot be sure that they have all invalidations, and reload entries after
   * `maxStaleMs`.
   * Remedy: Repair the network, remove the member with `node.remove()`, or wait for `failedTimeoutMs`.
   */
  ERR_CACHE_UNCONFIRMED: 'finding'
  /**
   * A function of the application, a plugin's hook or an agent's event handler failed. The node continues.
   * Remedy: Fix the function, hook or handler that the message names.
   */
  ERR_CALLBACK: 'warning'
  /**
   * A packet was damaged in transit.
   * Remedy: If it persists, check the network hardware between the two hosts.
   */
  ERR_CHECKSUM: 'WireError'
  /**
   * The wall clocks of two nodes differ, which skews expiry times and the order of concurrent writes.
   * Remedy: Synchronize the clocks with NTP.
   */
  ERR_CLOCK_SKEW: 'warning' | 'finding'
  /**
   * The node, agent or handle is closed or closing. A write that was in progress may or may not have been committed.
   * Remedy: Finish the work before you close, or open a new handle.
   */
  ERR_CLOSED: 'HearsayError' | 'drop'
  /**
   * The strong store no longer has the changes after the revision that a watch asked for.
   * Remedy: Read the keys again, and watch from the revision of that read.
   */
  ERR_COMPACTED: 'HearsayError'
  /**
   * A check-and-set failed, because the key exists or has changed.
   * Remedy: Read the key again, and retry.
   */
  ERR_CONFLICT: 'http'
  /**
   * A file, a backup, a payload or a stored record is damaged.
   * Remedy: Follow the message. Usually, move the file away so that the node fetches the data from its peers, or
   * restore a backup.
   */
  ERR_CORRUPT: 'HearsayError' | 'finding'
  /**
   * Gateways from another LAN pool use the name of this datacenter.
   * Remedy: Give each LAN pool its own datacenter name, or join those gateways to this pool.
   */
  ERR_DATACENTER_CONFLICT: 'finding'
  /**
   * A ring handler waits for a request to a key that it, or one of its callers, holds.
   * Remedy: Use the state directly, or send the request after the handler has returned.
   */
  ERR_DEADLOCK: 'HearsayError'
  /**
   * A seed's name or a discovery source could not be resolved. A node keeps trying.
   * Remedy: Check the entry in `join`, and the DNS server or source that it uses.
   */
  ERR_DISCOVERY: 'HearsayError' | 'warning'
  /**
   * The disk or its quota is full. Durable stores refuse writes, and gossip continues.
   * Remedy: Free up space. The node resumes writing by itself.
   */
  ERR_DISK_FULL: 'HearsayError' | 'warning' | 'finding'
  /**
   * This node has no quorum for the map or ring, or no member owns keys in it, because none has a weight.
   * Remedy: Without a quorum, see `ERR_NO_QUORUM`. Otherwise, open the map or ring on a member with a positive
   * `weight`, and await `ready()`.
   */
  ERR_EMPTY_RING: 'HearsayError'
  /**
   * A peer encrypts its traffic, but this node has no key.
   * Remedy: Give every member the same keys.
   */
  ERR_ENCRYPTED: 'WireError'
  /**
   * More nodes have the `partition` option than `partition.expected`, so a second majority could form.
   * Remedy: Raise `partition.expected` in a rolling deploy.
   */
  ERR_EXPECTED_TOO_LOW: 'warning' | 'finding'
  /**
   * A file or folder, such as a store, a snapshot or a keyring, cannot be read or written. A write may or may not have
   * been committed.
   * Remedy: Check the path, its permissions and the disk. The message gives the system's error.
   */
  ERR_FILE: 'HearsayError' | 'warning' | 'finding'
  /**
   * The token is read-only, or the request's `Host` or `Origin` is not allowed.
   * Remedy: Use the output of `hearsay token`, and connect to a host name that is listed in `acl.hosts`.
   */
  ERR_FORBIDDEN: 'http'
  /**
   * A peer, a durable folder or a data directory belongs to another datacenter or cluster. Or a data directory is a copy
   * of a live member's, or has founded a second cluster by mistake. A node that starts on it sets its files aside, and one
   * that has already served fails `/livez`.
   * Remedy: Correct the datacenter or the seeds of the node that is wrong, and remove failed members whose address it
   * has taken. For data, the message has the commands that discard or adopt it.
   */
  ERR_FOREIGN_CLUSTER: 'HearsayError' | 'warning' | 'finding' | 'drop'
  /**
   * A peer has another `label`, or none.
   * Remedy: Give every member the same label, and remove this node from the seeds of other clusters.
   */
  ERR_FOREIGN_LABEL: 'WireError'
  /**
   * A ring key had two states, usually after a partition or a pause, and one was discarded. Or both sides of a partition have
   * changed a shard of a map without a quorum, which is now empty.
   * Remedy: Set the ring's `merge` option to keep both, or `requireQuorum: true` to serve on one side only.
   */
  ERR_HANDOFF_CONFLICT: 'warning'
  /**
   * The state of a ring key could not be listed, moved, merged or installed.
   * Remedy: Fix the error in the message, which usually comes from the ring's `state`, `merge` or `codec`.
   */
  ERR_HANDOFF_FAILED: 'warning'
  /**
   * A ring key or a singleton was not released or handed over within `handoffTimeoutMs`, so work may overlap or be cut
   * off.
   * Remedy: End handlers and tasks when their signal is aborted, check the link to the member, or raise the timeout.
   */
  ERR_HANDOFF_TIMEOUT: 'warning' | 'finding'
  /**
   * A port that other hosts can reach would be opened without encryption.
   * Remedy: Set a key or TLS, or bind to a loopback address. On a trusted network, set the `insecure` option that the
   * message names.
   */
  ERR_INSECURE_BIND: 'HearsayError'
  /**
   * A protocol, a plugin or an HTTP route threw an unexpected exception. The node continues.
   * Remedy: Report the bug, with the stack trace in the warning's `cause`.
   */
  ERR_INTERNAL: 'warning' | 'drop' | 'http'
  /**
   * The node found its own state inconsistent, and has stopped as in a crash, to protect the data.
   * Remedy: Restart the process, and report the bug with the stack trace in the message.
   */
  ERR_INVARIANT: 'HearsayError' | 'warning'
  /**
   * A seed answered, but does not list this node as a member.
   * Remedy: Read that seed's log. Often, another member has this node's name.
   */
  ERR_JOIN_REFUSED: 'warning'
  /**
   * All members that had a copy of some keys of a sharded map are gone, or may have changed them unseen, so those
   * keys are now empty.
   * Remedy: Rebuild the keys in the map's `loss` event. To prevent it, give the nodes a `dataDir`, or raise `backups`.
   * With `requireQuorum: false`, the cause can be a partition, after which the keys return.
   */
  ERR_KEYS_LOST: 'warning'
  /**
   * The cluster is approaching the number of messages that are safe to encrypt under one key.
   * Remedy: Run `hearsay keys rotate`.
   */
  ERR_KEY_USAGE: 'warning' | 'finding'
  /**
   * A request to the Kubernetes API server failed.
   * Remedy: Check the connection to the API server, and the credentials and RBAC rules of the agent.
   */
  ERR_KUBERNETES_API: 'warning' | 'finding'
  /**
   * Clusters export one Service with different ports, an exported Service's catalog name is ambiguous, or an importer
   * that is not a live member writes to the same cluster.
   * Remedy: Follow the finding's advice: align the ports, add an annotation, or join or stop the other importer.
   */
  ERR_KUBERNETES_CONFLICT: 'warning' | 'finding'
  /**
   * A service cannot be exported or imported, for the reason in the message.
   * Remedy: Correct the service, or stop exporting or importing it.
   */
  ERR_KUBERNETES_SKIPPED: 'warning' | 'finding'
  /**
   * A source of imported services is not synchronized.
   * Remedy: Run `hearsay doctor` on the agents of that source.
   */
  ERR_KUBERNETES_STALE: 'warning' | 'finding'
  /**
   * Agents use different KV stores, so they do not share keys and locks.
   * Remedy: Give all agents the same `--strong-store` and etcd prefix.
   */
  ERR_KV_SPLIT: 'warning' | 'finding'
  /**
   * This node has lost most of its cluster, which has another key, probably from a rotation. Readiness probes fail.
   * Remedy: Copy another member's keyring file or key to this node, and restart it.
   */
  ERR_LOCKED_OUT: 'warning' | 'finding'
  /**
   * A mailbox holds messages that expired over ten minutes ago.
   * Remedy: Read them from `expired()` and call `discard()` for each, or they fill the mailbox.
   */
  ERR_MAILBOX_EXPIRED: 'finding'
  /**
   * Input is truncated, has an unknown type or an invalid field, or violates its protocol. `DecodeError` and
   * `ReconcileError` also have this code.
   * Remedy: If the peer is a member, check its version and plugins. Otherwise, block it in the firewall. For the
   * agent's HTTP port, check the client's use of `http://` and `https://`.
   */
  ERR_MALFORMED: 'WireError'
  /**
   * A sharded map cannot read its data directory, has lost its copy there, hands its keys to other members because its disk is failing, or has set a damaged copy aside under a name with `.damaged`.
   * Remedy: Check the disk and the permissions. Delete a damaged copy when you no longer need it, because it may contain sessions.
   */
  ERR_MAP_FILE: 'warning'
  /**
   * A member failed or left while it had a request, which may or may not have run. As a warning: the caches have
   * stopped waiting for a silent member.
   * Remedy: Retry only if the request is idempotent. If the member is still running, repair the network.
   */
  ERR_MEMBER_LOST: 'HearsayError' | 'warning'
  /**
   * This node has quarantined a member, a member has quarantined this node, or `reputation.maxShare` has prevented a
   * quarantine.
   * Remedy: Run `hearsay why NAME` for the evidence. Repair or revoke the member. If many members seem faulty, check
   * this node's validators.
   */
  ERR_MEMBER_QUARANTINED: 'warning' | 'finding' | 'drop'
  /**
   * A node's metrics are not exported, because two nodes in the process have one name, or the registration failed.
   * Remedy: Give each node its own name, or fix the error in the message.
   */
  ERR_METRICS: 'warning'
  /**
   * A topic without a `gap` listener, a GraphQL subscription, or the clients of a socket.io server may have missed events.
   * Remedy: Listen for `gap`, or use the option `onGap`, and reload the data there.
   */
  ERR_MISSED_MESSAGES: 'HearsayError' | 'warning'
  /**
   * A feature needs an optional package that is not installed, or is too old.
   * Remedy: Run the `npm install` command in the message.
   */
  ERR_MISSING_DEPENDENCY: 'HearsayError'
  /**
   * Another address uses the name of this node, or of another member.
   * Remedy: Give each node a unique name. If the other is a previous instance, the name is free once that instance is
   * declared failed.
   */
  ERR_NAME_CONFLICT: 'warning' | 'finding'
  /**
   * This node has lost a name conflict, and is closing.
   * Remedy: Restart it with a unique name.
   */
  ERR_NAME_LOST: 'warning'
  /**
   * A host name in a check, a DNS answer or `advertise` does not resolve as it did. The last known addresses are used.
   * Remedy: Check the name servers of this host, or those in `recursors`.
   */
  ERR_NAME_SERVER: 'finding'
  /**
   * Keys, used sessions and counts take 80% of a sharded map's memory budget. Beyond it, the map refuses writes, or logs idle
   * users out.
   * Remedy: Raise the heap limit or `maxBytes`, add members, or shorten the TTLs.
   */
  ERR_NEARLY_FULL: 'warning' | 'finding'
  /**
   * The sender or the receiver of a message is not a live member that speaks its protocol. A few are normal
   * whenever members join or fail.
   * Remedy: If it persists, members keep failing or disagree about the member list: check their health and the network.
   */
  ERR_NOT_A_MEMBER: 'drop'
  /**
   * This node has not yet received the state that the operation needs, such as a store, the catalog or a session's
   * writes.
   * Remedy: Await `ready()` and retry. If that times out, check `node.findings()`.
   */
  ERR_NOT_CAUGHT_UP: 'HearsayError' | 'finding'
  /**
   * A peer sends plaintext, but this node requires encryption.
   * Remedy: Give every member the same keys. If the sender is not a member, block it in the firewall.
   */
  ERR_NOT_ENCRYPTED: 'WireError'
  /**
   * The service, check, store, ring, query or coordinate does not exist.
   * Remedy: Check the name, or create the object first.
   */
  ERR_NOT_FOUND: 'HearsayError' | 'http'
  /**
   * A value cannot be encoded for other members, because of its type or its depth.
   * Remedy: Use the types that the message lists, or pass a codec.
   */
  ERR_NOT_PLAIN: 'HearsayError'
  /**
   * The node cannot choose an address to advertise, or other members cannot reach the one that it has. If its
   * machine has got another address, the node stops, and needs a restart.
   * Remedy: Set `advertise` or `bind` to the address at which other members reach this node.
   */
  ERR_NO_ADVERTISE: 'HearsayError' | 'warning'
  /**
   * A sharded map has too few members for its backups, so a crash can lose keys.
   * Remedy: Start more members that open the map with a weight above 0.
   */
  ERR_NO_BACKUP: 'finding'
  /**
   * The member has no handler for the method or ring. The request did not run.
   * Remedy: Register the handler on that member, or give the member `weight: 0` in the ring.
   */
  ERR_NO_HANDLER: 'HearsayError'
  /**
   * This node reaches too few voters, or waits for a seed before it founds a cluster. Its maps, singletons and rings
   * with state do not serve, and work that was cut off may or may not be saved. With the `partition` option, it can
   * also mean that a store has refused a write in a minority.
   * Remedy: Start the missing machines, or repair the network. If they are dead, run `hearsay take-over`. If no
   * cluster exists yet, run `hearsay bootstrap`. Two servers avoid the wait with the option `witness`.
   */
  ERR_NO_QUORUM: 'HearsayError' | 'warning' | 'finding'
  /**
   * The API has no such method and path.
   * Remedy: Check the request against the API of this agent's version.
   */
  ERR_NO_ROUTE: 'http'
  /**
   * The node has not joined a cluster, because no seed answers or accepts it, or it cannot join the other processes of
   * its data directory. Or it has started a cluster without a seed that is still silent.
   * Remedy: Check that a seed is reachable, with the same key and label. If no cluster is running, call
   * `node.bootstrap()` or run `hearsay bootstrap` on one node.
   */
  ERR_NO_SEED: 'warning' | 'finding'
  /**
   * No known datacenter has this name, or the local datacenter has no gateway.
   * Remedy: Check the name, and that the gateways of both datacenters have joined the WAN pool.
   */
  ERR_NO_SUCH_DATACENTER: 'HearsayError'
  /**
   * A file or its parent folder does not exist.
   * Remedy: Correct the path, or create the folder.
   */
  ERR_NO_SUCH_FILE: 'HearsayError'
  /**
   * The key or session does not exist, or a backup lacks the selected keys.
   * Remedy: Check the key, and the name of its store.
   */
  ERR_NO_SUCH_KEY: 'HearsayError' | 'http'
  /**
   * The lease in the strong store has expired or was revoked.
   * Remedy: Stop the work that the lease protected, and get a new lease.
   */
  ERR_NO_SUCH_LEASE: 'HearsayError'
  /**
   * No member has this name, or the member has not enabled the feature.
   * Remedy: Choose a name from `node.members()`.
   */
  ERR_NO_SUCH_MEMBER: 'HearsayError' | 'http'
  /**
   * A witness that has voted is missing, or the witness record cannot be used, so the loss of one more machine may stop the maps, singletons and rings with state.
   * Remedy: For a record, the message has the cause. Start any other witness again, or start another. To do without one, run `hearsay remove --prune` with its name.
   */
  ERR_NO_WITNESS: 'warning' | 'finding'
  /**
   * The node has accepted a secondary encryption key for over 72 hours. As a warning: the cluster has removed its
   * primary key, so it switches to a newer one.
   * Remedy: Unless an offline member still needs the secondary key, run `hearsay keys remove FINGERPRINT`.
   */
  ERR_OLD_KEY: 'warning' | 'finding'
  /**
   * In strict mode, a key change or a revocation lacks the valid signature of an operator.
   * Remedy: Sign it with the private key of one of `strict.operators`.
   */
  ERR_OPERATOR_KEY: 'HearsayError' | 'warning'
  /**
   * The strong store did not confirm a request, which may or may not take effect.
   * Remedy: Read the keys to find out, or retry with a guard on their revisions.
   */
  ERR_OUTCOME_UNKNOWN: 'HearsayError'
  /**
   * An incarnation, a Lamport time or a sequence number is impossibly high.
   * Remedy: Check this node's wall clock. If it is right, restart the sender without its snapshot.
   */
  ERR_OUT_OF_RANGE: 'WireError'
  /**
   * A send queue is full, or incoming traffic is shed or slowed down because the node cannot keep up.
   * Remedy: Run `hearsay top`. Await each send, send less, make the listeners faster, or set `storm.memberRate`.
   */
  ERR_OVERLOADED: 'drop'
  /**
   * The network drops large datagrams to a member.
   * Remedy: Lower `maxDatagramBytes` on all members to the size in the message, or let the network pass IP fragments.
   */
  ERR_PATH_MTU: 'warning' | 'finding'
  /**
   * Another process listens on the port.
   * Remedy: Stop that process, or choose another port. Port 0 picks a free one.
   */
  ERR_PORT_IN_USE: 'HearsayError' | 'finding'
  /**
   * A member has no compatible version of a protocol, or does not accept the connections that `transport: 'tcp'` needs.
   * Remedy: Run compatible versions of hearsay and its plugins on all members, and give each protocol its own id.
   */
  ERR_PROTOCOL_MISMATCH: 'drop'
  /**
   * The query has already been answered, or its deadline has passed.
   * Remedy: Respond once, and check `remainingMs` first. The sender can raise the query's timeout.
   */
  ERR_QUERY_ENDED: 'HearsayError'
  /**
   * Redis does not respond, so a cache works without it for now.
   * Remedy: Check Redis, and the connection to it. The cache keeps trying.
   */
  ERR_REDIS: 'warning'
  /**
   * A safety check refused to remove a key that is in use, to remove a live member, to replace a backup with an
   * empty one, or to restore keys that a map may have deleted.
   * Remedy: Switch to another key first. In the other cases, check that you mean it, and pass `force`.
   */
  ERR_REFUSED: 'HearsayError'
  /**
   * The direct path to a member is broken, so its traffic goes through other members.
   * Remedy: Check the firewalls and routes between the two. The direct connection returns by itself.
   */
  ERR_RELAYED: 'warning' | 'finding'
  /**
   * A handler on another member threw an error that has no `code`.
   * Remedy: See the message. Give the handler's errors a `code`, which `RemoteError` passes on.
   */
  ERR_REMOTE: 'RemoteError'
  /**
   * A datagram has arrived before. The copy has no effect.
   * Remedy: None. If it persists, the network duplicates datagrams, or recorded traffic is being replayed.
   */
  ERR_REPLAYED: 'drop'
  /**
   * An operator has revoked the key of a peer, or of this node.
   * Remedy: Stop the revoked node, or restart it with a new key and certificate.
   */
  ERR_REVOKED: 'WireError'
  /**
   * Units of a `Stock` or `BoundedCounter` cannot be sold, because their replicas have stopped or are unreachable.
   * Remedy: Start all nodes and let them sync. Only if the units are still stranded, call `reclaim()`.
   */
  ERR_RIGHTS_STRANDED: 'warning' | 'finding'
  /**
   * A singleton's task failed or was interrupted. It restarts after a delay, unless it was stopping.
   * Remedy: Fix the error in the warning's `cause`.
   */
  ERR_SINGLETON_FAILED: 'warning'
  /**
   * An async iterator's buffer was full, so it lost an item.
   * Remedy: Read the iterator faster, or use a listener.
   */
  ERR_SLOW_CONSUMER: 'drop'
  /**
   * A store, a sharded map or a recipient's mailbox has reached its limit, or the agent has too many open stores. As a finding, it
   * says that a map has refused a write, or has evicted a session that was in use, within the last ten minutes.
   * Remedy: Delete entries, or raise the limit that the message names.
   */
  ERR_STORE_FULL: 'HearsayError' | 'warning' | 'finding'
  /**
   * A store lacks records, because its only complete replica failed during a sync, or this node has rejected some.
   * Remedy: Start that replica again, fix the cause of the rejections, or restore a backup. To continue without the
   * records, call `node.acceptDataLoss()`.
   */
  ERR_STORE_INCOMPLETE: 'warning' | 'finding'
  /**
   * A store has set aside keys from an old replica or backup, because they may have been deleted since.
   * Remedy: List them with `hearsay store quarantine` or `store.quarantine`, and restore or discard them.
   */
  ERR_STORE_QUARANTINE: 'warning' | 'finding'
  /**
   * A store has rejected a record, for example because it exceeds a limit, is from the future, or has an invalid
   * signature.
   * Remedy: Fix the reason in the message. All nodes need the same limits, trusted keys and time.
   */
  ERR_STORE_REJECTED: 'warning'
  /**
   * A member has opened a store with other settings, so the two may read and accept different values.
   * Remedy: Open the store with the same settings on all nodes.
   */
  ERR_STORE_SETTINGS: 'warning' | 'finding'
  /**
   * A store had records from outside strict mode, which this node has now signed in its own name.
   * Remedy: None, if you have just enabled strict mode.
   */
  ERR_STORE_UNSIGNED: 'warning'
  /**
   * Only one of two nodes runs in strict mode.
   * Remedy: Use strict mode on all members, or on none.
   */
  ERR_STRICT_MODE: 'WireError'
  /**
   * The strong store fails, so an agent cannot copy its services there, or a singleton cannot get or keep its lease.
   * Remedy: Check etcd or the embedded store's server, and the connection to it. The node keeps trying.
   */
  ERR_STRONG_STORE: 'warning' | 'finding'
  /**
   * A sender exceeds the limit on names, events, probes, accusations or revocations.
   * Remedy: Find the sender, and stop it.
   */
  ERR_TABLE_FULL: 'drop'
  /**
   * An operation did not finish in time, and may still take effect. As a drop: an inbound connection did not finish its
   * handshake or request.
   * Remedy: The message says what was awaited. Check that member, or raise `timeoutMs`. Against drops, restrict the
   * gossip port to members.
   */
  ERR_TIMEOUT: 'HearsayError' | 'drop'
  /**
   * Unsolicited input would advance an incarnation or a Lamport clock too far at once. The node checks it with a state
   * exchange.
   * Remedy: None, unless it persists: then find the sender, and stop it.
   */
  ERR_TOO_FAR_AHEAD: 'drop'
  /**
   * A payload, an event, the tags or another value exceeds a limit on size or count.
   * Remedy: Send less, or raise the limit that the message names on every member.
   */
  ERR_TOO_LARGE: 'HearsayError' | 'WireError' | 'warning'
  /**
   * A connection was closed, because a limit on open connections or handshakes was reached.
   * Remedy: If the warning names a host that is not a member or a known client, block it in the firewall.
   */
  ERR_TOO_MANY_CONNECTIONS: 'drop'
  /**
   * A session's write depends on more recent writes than one record can list.
   * Remedy: Read the keys that the write does not depend on from the store directly, or write without a session.
   */
  ERR_TOO_MANY_DEPENDENCIES: 'HearsayError'
  /**
   * An HTTP request was forwarded `maxHops` times, because members disagree about the owner of its key.
   * Remedy: Retry. If it persists, run `hearsay diff-views`.
   */
  ERR_TOO_MANY_HOPS: 'HearsayError'
  /**
   * An event, a query or a message is from before this node joined or subscribed, or is too old to check for
   * duplicates.
   * Remedy: If it persists, raise `serf.eventBuffer` for bursts, or look for replayed traffic.
   */
  ERR_TOO_OLD: 'drop'
  /**
   * Only one of UDP and TCP reaches a member, or several probes in a row were lost.
   * Remedy: Open the gossip port for both in the firewalls between the two. If it is open, look for packet loss.
   */
  ERR_TRANSPORT_DOWN: 'warning'
  /**
   * The request has no valid token.
   * Remedy: Send `Authorization: Bearer TOKEN`, with the output of `hearsay token`.
   */
  ERR_UNAUTHORIZED: 'http'
  /**
   * A member, a gateway or the strong store that the operation needs is down or unreachable.
   * Remedy: Retry later. Start the missing members or repair the network. Remove them if they are gone for good.
   * For the keys of a sharded map, run `hearsay take-over` instead.
   */
  ERR_UNAVAILABLE: 'HearsayError' | 'warning' | 'finding' | 'http'
  /**
   * A node or a handle closed before any peer had confirmed some of its data, which may be lost unless it is on disk.
   * Remedy: Call `leave()` while peers are running, allow it more time, or make the data durable.
   */
  ERR_UNCONFIRMED: 'warning'
  /**
   * A value from another member or from storage cannot be decoded, or fails the application's codec.
   * Remedy: Use compatible codecs on all nodes. Delete a stored value that is invalid.
   */
  ERR_UNDECODABLE: 'HearsayError' | 'warning'
  /**
   * Many announced members have never answered this node, so new members count only once they do.
   * Remedy: Check that this node can reach the other members. If those members do not exist, find their sender, and
   * stop it.
   */
  ERR_UNPROVEN_MEMBERS: 'warning' | 'drop'
  /**
   * A connection to a member could not be opened or has stalled, or no gateway of a datacenter responds.
   * Remedy: Check that the members can open TCP connections to each other's advertised address.
   */
  ERR_UNREACHABLE: 'drop'
  /**
   * This node or the member lacks the plugin, mode or dialect for the operation, or a file has a newer format.
   * Remedy: Enable what the message names, or upgrade hearsay.
   */
  ERR_UNSUPPORTED: 'HearsayError'
  /**
   * In strict mode, neither `strict.operators` nor `strict.allow` vouches for the key of a peer or of a record's
   * writer.
   * Remedy: Use the same `strict.operators` and `strict.allow` on all nodes, and keep former writers in them.
   */
  ERR_UNTRUSTED: 'WireError'
  /**
   * A peer's CRDT or Alertmanager state cannot be merged, because of its type, size, format or signature.
   * Remedy: Fix the reason in the message. All nodes must open a value with the same type.
   */
  ERR_VALUE_REJECTED: 'warning' | 'finding' | 'drop'
  /**
   * No installed key can decrypt a peer's traffic.
   * Remedy: Give every member the same keys. If the sender is revoked or not a member, block it in the firewall.
   */
  ERR_WRONG_KEY: 'WireError'
  /**
   * A datagram was meant for another address, or for an earlier instance at this address. A few are normal after a
   * restart.
   * Remedy: If it persists, check this node's `advertise` address.
   */
  ERR_WRONG_RECEIVER: 'WireError'
  /**
   * In strict mode, a member speaks for another member, or has copied its instance id.
   * Remedy: Revoke the member that the warning names.
   */
  ERR_WRONG_SENDER: 'drop'
}

/** The codes in the catalog that have one of the given kinds. */
export type CodeOf<Kind extends Codes[keyof Codes]> = {
  [Code in keyof Codes]: Kind extends Codes[Code] ? Code : never
}[keyof Codes]

/** The code of a `HearsayError`. */
export type HearsayErrorCode = CodeOf<'HearsayError'> | PluginCode

/** The reason that a decoder rejected data from the network. */
export type WireErrorCode = CodeOf<'WireError'>

/** A code that a plugin defines for its own errors, warnings, findings and drops. hearsay never uses this prefix. */
export type PluginCode = `ERR_PLUGIN_${string}`

/** The reason that a message, a packet or a connection was dropped. */
export type DropCode = CodeOf<'drop' | 'WireError'> | PluginCode

/** The number of drops for each code. A code that has not occurred is absent. */
export type DropCounts = { readonly [Code in CodeOf<'drop' | 'WireError'>]?: number } & {
  readonly [code: PluginCode]: number
}

/** The code of a finding. Drops become findings if they persist. */
export type FindingCode = CodeOf<'finding'> | DropCode

/** The code of a warning. A warning can also report a finding, or an error in work that no caller awaits. */
export type WarningCode = CodeOf<'warning' | 'HearsayError'> | FindingCode
