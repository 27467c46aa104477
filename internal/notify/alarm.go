package notify

import "symkeep/internal/catalog"

const maxAlarmText = 16 << 10 // bytes

// AlarmMailRefused is the alarm about a recipient that got no mail, because the relay refused the address for days or
// for good, or about a refused login. It stands until somebody clears it.
const AlarmMailRefused catalog.AlarmCode = "mail-refused"

// AlarmNotifyRefused is the same about a webhook or a commit status.
const AlarmNotifyRefused catalog.AlarmCode = "notify-refused"

// advice says, per code, what an alarm means for the data and what to do about it.
// A code that a later build made is mailed without.
var advice = map[catalog.AlarmCode][]string{
	catalog.AlarmDiverged: {
		"The catalogs of the members differ, or one of them is damaged.",
		"If this node has stopped, the other nodes still serve correct files. Save its data",
		"directory for analysis, then start the node with an empty data directory, --join",
		"and the same --name.",
		"If this node is still running, do not empty any data directory. Copy the data of",
		"all members, and restore from a backup.",
	},
	catalog.AlarmBitRot: {
		"The node has moved the damaged copies to quarantine, and fetches the files again from",
		"other members. The alarm ends when the node has all copies again. If it does not end,",
		"no other member has a copy of a file. To see what is lost, run:",
		"  symkeep cluster check --server URL",
		"A single damaged copy now and then is normal for a disk. Check its SMART data and the",
		"kernel's log.",
	},
	catalog.AlarmSuspectDisk: {
		"Disks that damage several files within a day tend to damage more. Drain the node,",
		"wait until the drain is finished, and replace the disk:",
		"  symkeep cluster drain NODE --server URL",
	},
	catalog.AlarmDiskFull: {
		"Give the node more disk space, delete packages, or move copies to other nodes by",
		"giving this node a smaller weight in the layout. At 92 percent the node refuses",
		"pushes. At 97 percent it also refuses other changes that make the catalog grow.",
	},
	catalog.AlarmDiskSlow: {
		"Writes are acknowledged late, and a leader on this disk slows down every push.",
		"Look for other load on the disk, and for errors in the kernel's log.",
	},
	catalog.AlarmDiskHung: {
		"A write to the disk did not return, so the node ended its process to let another",
		"node lead. Look for disk errors in the kernel's log before you start the node again.",
	},
	catalog.AlarmSnapshotLoop: {
		"The Raft log of the node ended in entries that were never committed, so the node",
		"ended its process. The next start removes these entries. If the alarm returns, start",
		"the node with an empty data directory, --join and the same --name.",
	},
	catalog.AlarmClock: {
		"Times in mails and lists are wrong. The data is safe, because the cluster does not",
		"use the wall clock to order changes. Check the time service of both nodes. The alarm",
		"ends by itself.",
	},
	AlarmMailRefused: {
		"A mail about a verdict or an alarm was not sent. If the relay refused the login, correct",
		"it on every node. If it refused a recipient, have the mailbox repaired, or correct the",
		"address:",
		"  symkeep cluster mail set --to ADDRESS,ADDRESS --server URL",
		"If a notification rule contains the address, correct the rule:",
		"  symkeep notify rules --server URL",
	},
	AlarmNotifyRefused: {
		"A webhook, GitHub or GitLab did not accept a notification. Correct the rule, or replace",
		"its token or correct the permissions of the token. Then send the notification again:",
		"  symkeep notify rules --server URL",
		"  symkeep notify retry --server URL",
	},
	catalog.AlarmNotifySetup: {
		"While this node leads the cluster, notifications wait. Correct the flags of the node,",
		"or add the secret to the file of --notify-secrets. The alarm ends by itself.",
	},
	catalog.AlarmShare: {
		"Debuggers that use the file share of this node do not get these files. Correct the cause.",
		"The node retries within an hour and at its start, and the alarm ends by itself.",
	},
	catalog.AlarmMemory: {
		"A module has no symbols in stacks, or a package gets no verdict. Raise --validator-memory",
		"on all nodes, and restart them one at a time. That also ends the alarm.",
	},
	catalog.AlarmNodeDead: {
		"The other nodes still serve files and accept pushes, but the next failure may stop",
		"the cluster. The alarm ends when the node is back. If the repair takes longer, run:",
		"  symkeep cluster maintenance on NODE --for 4h --server URL",
		"If the node will not come back, this command prints the plan for its removal:",
		"  symkeep cluster remove NODE --server URL",
	},
	catalog.AlarmStuck: {
		"The node could not hand over leadership, so it ended its process. Start it, unless its",
		"supervisor has done so. If the alarm returns, report it with the logs of the node.",
	},
}
