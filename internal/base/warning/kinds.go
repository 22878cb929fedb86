package warning

// Warnings about capacity.
var (
	DataNearQuota = declare("data_near_quota", advisory,
		"The data takes 80 % of `max-data-bytes` or more. Remove data, or raise the "+
			"[quota](../operate/sizing.md)")
	QuotaAboveMemory = declare("quota_above_memory", advisory,
		"`max-data-bytes` is more than a quarter of the node's memory (an eighth for a service), "+
			"which may be full first")
	RequestAboveMemory = declare("request_above_memory", advisory,
		"`max-script-bytes` or `max-value-bytes` is more than a sixteenth of the node's memory, "+
			"which one large request may exhaust. Lower the setting, or add memory")
	MemoryLow = declare("memory_low", advisory,
		"The live heap takes two thirds of the node's memory (half for a service). "+
			"Remove data, or add memory")
	ScriptsDropped = declare("scripts_dropped", advisory,
		"The [texts of `SCRIPT LOAD`](scripts.md#stored-texts) have exceeded their "+
			"bound since the last `SCRIPT FLUSH`")
	DeduplicationFilling = declare("deduplication_table_filling", urgent,
		"The [deduplication table](semantics.md#table-size) is more than half full")
	DeduplicationFull = declare("deduplication_table_full", urgent,
		"That table is full, and writes with a new idempotency key are refused")
	LimitRefusals = declare("limit_refusals", advisory,
		"Redis commands are "+
			"[repeatedly refused](../operate/troubleshooting.md#slow-and-refused-commands) at one "+
			"limit")
	ReturnsRefused = declare("returns_refused", urgent,
		"The node cannot put back [undelivered items](redis.md#undelivered-items), "+
			"and would lose them if it stopped. The message has the cause")
	TooManyQueues = declare("too_many_queues", advisory,
		"More than 1,000 queues match [`--queue-metrics`](#queues), and the others have no metrics")
)

// Warnings about settings.
var (
	FlagIgnored = declare("flag_ignored", advisory,
		"A flag of the node differs from a cluster setting, and has no effect. "+
			"Run `drystone settings set`, or remove the flag")
)

// Warnings about the data directory.
var (
	DirectoryDamaged = declare("directory_damaged", urgent,
		"The daily check found a file damaged or unreadable, and could not "+
			"[rewrite](../operate/lost-nodes.md#a-damaged-data-directory) it")
	FilesMissing = declare("files_missing", urgent,
		"The data directory, or a file that a restart needs, was "+
			"[deleted or replaced](../operate/lost-nodes.md#deleted-files). Back up before any restart")
)

// Warnings about the cluster's members.
var (
	NodeAlone = declare("node_alone", urgent,
		"The node is its cluster's only member, although `--cluster` lists other nodes. "+
			"[Let them join](../operate/cluster.md#first-start)")
	CalledByOtherCluster = declare("called_by_other_cluster", urgent,
		"Members of another cluster keep calling the node, so there are "+
			"[two clusters](../operate/troubleshooting.md#the-nodes-have-formed-separate-clusters)")
	OldClusterRunning = declare("old_cluster_running", urgent,
		"The node's cluster was replaced by "+
			"[a restore or a recovery](../operate/lost-nodes.md#a-lost-majority), but still runs. Stop "+
			"its nodes")
	PeerListenerFailing = declare("peer_listener_failing", urgent,
		"The node cannot accept connections from its peers, for example because the program has "+
			"closed `Options.Listener`. Fix the cause in the message, or restart the node")
	ListedNotMember = declare("listed_not_member", advisory,
		"`--cluster` lists a node that has never been a member. "+
			"[Add it](../operate/lost-nodes.md#add-or-remove-a-node), or correct the flag")
	NonVoterUnavailable = declare("non_voter_unavailable", advisory,
		"A [non-voter](../operate/cluster.md#non-voters) is down, full or behind, or holds back a "+
			"cluster version. Writes are not affected")
	LearnerFull = declare("learner_full", advisory,
		"A [new node](../operate/lost-nodes.md#add-or-remove-a-node) is not promoted, because its "+
			"disk or memory is full. Give it more space, or remove it")
	RepeatedSnapshots = declare("repeated_snapshots", advisory,
		"A follower needs one snapshot after another, because "+
			"[too much is written](../guides/service-disk.md#operating-it) while it receives and loads "+
			"one. Pause or slow the writes until it has caught up")
	WaitingToStop = declare("waiting_to_stop", advisory,
		"The node was asked to stop, and [waits](../operate/cluster.md#restarting-nodes) until a "+
			"majority is available without it")
	NameNotRegistered = declare("name_not_registered", advisory,
		"Another member has the node's [name](../operate/lost-nodes.md#names)")
)

// Warnings about clocks.
var (
	ClockSkew = declare("clock_skew", advisory,
		"A member's wall clock is more than 2 s from "+
			"[the cluster's](semantics.md#the-wall-clock). Check NTP")
)

// Warnings about backups.
var (
	BackupFailing = declare("backup_failing", advisory,
		"The [continuous backup](../operate/backup.md#continuous-backup) cannot write or delete "+
			"its files")
	BackupStalled = declare("backup_stalled", advisory,
		"The backup folder has not responded for 5 s")
	BackupBehind = declare("backup_behind", advisory,
		"For 10 s the node has reached no leader or has lagged, so its backup may lack writes")
	BackupDamaged = declare("backup_damaged", advisory,
		"A file of the continuous backup is damaged or unreadable. Check the disk, and move the "+
			"`.damaged` files out of the subfolder")
	BackupNotMounted = declare("backup_not_mounted", advisory,
		"The backup folder's disk is not mounted, or its path did not exist. Mount the disk, or "+
			"correct `--backup-to`")
)

// Warnings about tokens and certificates.
var (
	AllowPlain = declare("allow_plain", advisory,
		"The node runs with `--allow-plain`. "+
			"[Finish the move](../operate/security.md#move-a-running-cluster-to-tls)")
	TokensFileInvalid = declare("tokens_file_invalid", urgent,
		"The changed tokens file is unreadable or invalid. Until you fix it, it adds no token, "+
			"and a token whose line is invalid has no role")
	NoTokens = declare("no_tokens", advisory,
		"The tokens file has no tokens, so no client can log in")
	CertificateFileInvalid = declare("certificate_file_invalid", urgent,
		"A changed certificate, key or CA file cannot be used. The former content stays in force")
	CertificateNotReplaced = declare("certificate_not_replaced", urgent,
		"Peers or clients would refuse a changed certificate or CA, so the former stays in force")
	CertificateSuspect = declare("certificate_suspect", advisory,
		"Clients [may refuse](../operate/security.md#renewals) the HTTP certificate in use, for its "+
			"names or its chain")
	CertificateExpiring = declare("certificate_expiring", advisory,
		"A certificate, a CA of its chain, or "+
			"[a client CA](../operate/security.md#your-own-pki) is in the last tenth of its life")
	CertificateUnusable = declare("certificate_unusable", urgent,
		"Peers or clients refuse a certificate in use, so new connections fail")
	PeerRefusesCertificate = declare("peer_refuses_certificate", urgent,
		"After a change of this node's files, a trial connection to a peer failed: their CAs differ")
	SharedCA = declare("shared_ca", advisory,
		"A CA of `--client-ca` is also trusted for peers, so a client can act as a node")
)

// Warnings about upgrades.
var (
	UpgradesHeld = declare("upgrades_held", advisory,
		"The node runs with `--hold-upgrades`. "+
			"[Finish the upgrade](../operate/cluster.md#upgrade), or roll it back")
	HoldTooLate = declare("hold_too_late", advisory,
		"`--hold-upgrades` has no effect, because the cluster version has already risen")
)

// Warnings about services.
var (
	UpgradePanicked = declare("upgrade_panicked", urgent,
		"A service's [upgrade function](../guides/service-upgrades.md) panicked, and was rolled back")
	StatesDiffer = declare("states_differ", urgent,
		"No majority of a service's nodes has the same state, or the node's "+
			"[replay differs](../guides/service-upgrades.md#a-replay-that-differs)")
	SnapshotFailing = declare("snapshot_failing", urgent,
		"A service's own encoder [cannot write its state]"+
			"(service-reference.md#a-state-that-cannot-be-saved), so the log grows")
	LoopMistake = declare("loop_mistake", urgent,
		"A service's loop [left `Restore` unread, or wrote a snapshot too late]"+
			"(service-reference.md#mistakes-in-the-loop). Fix the program")
	LargePlainCollection = declare("large_plain_collection", advisory,
		"A service's state has a large Go map or slice, which belongs in a `drystone.Map`")
)
