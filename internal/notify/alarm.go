package notify

import "symkeep/internal/catalog"

const maxAlarmText = 16 << 10 // bytes

// AlarmMailRefused is the alarm about an email that was given up, because the relay rejected an address permanently, or failed for
// days. It stands until a retry has delivered all such emails, or somebody clears it.
const AlarmMailRefused catalog.AlarmCode = "mail-refused"

// AlarmNotifyRefused is the same about a webhook or a commit status.
const AlarmNotifyRefused catalog.AlarmCode = "notify-refused"

// advice says, per code, what an alarm means for the data and what to do about it.
// A code that a later build made is mailed without.
var advice = map[catalog.AlarmCode][]string{
	catalog.AlarmDiverged: {
		"The nodes' catalogs differ, or one of them is corrupt.",
		"If this node has stopped, the other nodes still serve correct files. Save its data",
		"directory for analysis, then start the node with an empty data directory, --join and",
		"the same --name.",
		"If this node is still running, do not empty any data directory. Save a copy of every",
		"node's data directory, and follow the advice in the alarm.",
	},
	catalog.AlarmBitRot: {
		"The node has quarantined the corrupt replicas and is fetching them again from other",
		"nodes. The alarm clears once they are all replaced. If it does not clear, no other",
		"node has a replica of one of the files. To see what is lost, run:",
		"  symkeep cluster check --server URL",
		"An occasional corrupt replica is normal, but check the disk's SMART data and the",
		"kernel log.",
	},
	catalog.AlarmSuspectDisk: {
		"A disk that corrupts several files within a day is probably failing. Drain the node,",
		"wait for the drain to finish, and replace the disk:",
		"  symkeep cluster drain NODE --server URL",
	},
	catalog.AlarmDiskFull: {
		"When the disk is 92 percent full, the node rejects pushes. At 97 percent, it also",
		"rejects other changes that grow the catalog. Add disk space, or purge packages, which",
		"frees their space at once. To preview a purge of the trash:",
		"  symkeep package purge --state deleted --server URL",
	},
	catalog.AlarmDiskSlow: {
		"Disk writes are slow. If this node is the leader, that slows down every push. Look for",
		"other load on the disk, and for errors in the kernel log.",
	},
	catalog.AlarmDiskHung: {
		"A disk write did not complete, so the node exited to let another node take over. Look",
		"for disk errors in the kernel log before you restart the node.",
	},
	catalog.AlarmSnapshotLoop: {
		"The node exited because its Raft log ended in entries that were never committed. It",
		"removes these entries when it restarts. If the alarm returns, start the node with an",
		"empty data directory, --join and the same --name.",
	},
	catalog.AlarmClock: {
		"Timestamps in emails and listings may be wrong. Your data is safe, because the cluster",
		"does not use the system clock to order changes. Check time synchronization (NTP) on",
		"both nodes. The alarm clears automatically.",
	},
	AlarmMailRefused: {
		"An email about a verdict or an alarm was given up. Fix the relay or the mailbox, or",
		"change the address:",
		"  symkeep cluster mail set --to ADDRESS,ADDRESS --server URL",
		"If the address is in a notification rule, update that rule. Then send the email again,",
		"which also clears the alarm:",
		"  symkeep notify retry --server URL",
	},
	AlarmNotifyRefused: {
		"A notification for a webhook, GitHub or GitLab was given up. Check the rule, its token",
		"and the token's permissions. Then send it again, which also clears the alarm:",
		"  symkeep notify rules --server URL",
		"  symkeep notify retry --server URL",
	},
	catalog.AlarmNotifyFailing: {
		"The messages are kept for seven days. Fix the receiver, or correct or remove its rule.",
		"The alarm clears automatically once the receiver accepts a message. To list the queue:",
		"  symkeep notify queue --server URL",
	},
	catalog.AlarmNotifySetup: {
		"Some notifications cannot be sent while this node is the leader. Fix the node's flags,",
		"or add the secret to its --notify-secrets file. The alarm clears automatically.",
	},
	catalog.AlarmShare: {
		"Debuggers that use this node's file share may not get the same files as over HTTP. After",
		"you fix the cause, the share catches up, and the alarm clears automatically.",
	},
	catalog.AlarmMemory: {
		"A module could not be symbolicated, or a package could not be validated. Raise the",
		"limit that the alarm names on all nodes, and restart them one at a time. The restart",
		"also clears the alarm.",
	},
	catalog.AlarmNodeDead: {
		"The other nodes still serve files and accept pushes, but another failure may stop the",
		"cluster. The alarm clears when the node is back. If you need more time to repair it,",
		"run:",
		"  symkeep cluster maintenance on NODE --for 4h --server URL",
		"If the node will not come back, this command prints a plan for removing it:",
		"  symkeep cluster remove NODE --server URL",
	},
	catalog.AlarmNodeUnreachable: {
		"The other nodes avoid this one, but another failure may stop the cluster. The alarm",
		"clears when its peer port works again. To see which connections fail, run:",
		"  symkeep cluster check --server URL",
	},
	catalog.AlarmStuck: {
		"The node exited because it could not transfer leadership. Restart it, unless its",
		"service manager has already done so. If the alarm returns, report a bug and include",
		"the node's logs.",
	},
	catalog.AlarmDirectoryBackupOld: {
		"A restore would lose every package that was pushed since that backup. Run the backup",
		"job manually to see why it fails. The alarm clears automatically after the next",
		"complete backup, or when you set a backup location.",
	},
	catalog.AlarmNotBackingUp: {
		"The cluster accepts pushes but is not saving backups, so a restore would lose the",
		"latest packages. Follow the instructions above. The alarm clears automatically once",
		"backups resume. To check the state of the backups:",
		"  symkeep bucket status --server URL",
	},
	catalog.AlarmReleaseDeleted: {
		"Debuggers cannot download some files of a pinned release, because their package was",
		"deleted. The alarm clears automatically once you restore or purge the package, or push",
		"the files again. To list the packages in the trash:",
		"  symkeep package list --state deleted --server URL",
	},
	catalog.AlarmPinTags: {
		"Releases that this pattern was meant for are not pinned. Until you correct it, nothing",
		"expires, not even from the trash. The alarm then clears automatically, and the new",
		"patterns also pin the stored packages. To see whether releases were deleted earlier:",
		"  symkeep package list --state deleted --server URL",
	},
	catalog.AlarmRestoreIncomplete: {
		"The node started with --restore-from, but could not restore everything. Push the",
		"missing builds again. If purged packages have reappeared, purge them again. This alarm",
		"does not clear automatically. To list the packages with missing files:",
		"  symkeep package list --lost --server URL",
	},
	catalog.AlarmBackupOld: {
		"A restore would lose the changes since the last complete backup. This is normal during",
		"a long initial upload. The alarm clears automatically after the next",
		"complete backup. To see the progress and any errors:",
		"  symkeep bucket status --server URL",
	},
	catalog.AlarmBackupDiskLow: {
		"Once only its reserve is left, new files are no longer backed up. A purge frees space",
		"there within ten minutes, and the alarm then clears automatically. To see the free",
		"space:",
		"  symkeep bucket status --server URL",
	},
	catalog.AlarmBucket: {
		"Until this is fixed, backups may be incomplete, and files that are stored only in the",
		"backup location may be unavailable. The alarm clears automatically once the problem is fixed.",
		"To list all problems with the backup location:",
		"  symkeep bucket status --server URL",
	},
}
