"""The kinds of troubles, as the manual explains them. ``make api`` writes docs/reference/troubles.md from them."""

from typing import Final, NamedTuple


class Kind(NamedTuple):
    """The explanation of one ``Trouble.kind``, in Markdown."""

    meaning: str
    remedy: str


KINDS: Final = {
    "Members and their links": {
        "member_missing": Kind(
            "No member that this node reaches has heard that member for 3 s.",
            "Start the member, repair the network to it, or remove it ([guide](../guides/replace-member.md)).",
        ),
        "member_without_vote": Kind(
            "A member does not count for the majority yet.",
            "It gets its vote once it has caught up. If the trouble lasts, read its log.",
        ),
        "link_broken": Kind(
            "Two running members do not reach each other, in one direction or both.", "Repair the network between them."
        ),
        "secret_differs": Kind(
            "The node at the address of a member has another cluster secret, or only one of the two has a secret.",
            "Give all members the same one ([details](tls.md#a-wrong-secret)).",
        ),
        "old_secret_ends": Kind(
            "More than half of the overlap of two cluster secrets is over.",
            "Give all members the new one, and [retire the old one](tls.md#change-the-cluster-secret).",
        ),
        "no_spare": Kind(
            "Writes work, but the failure of one more member can stop them. This is always so with two voters.",
            "Keep three or more voters running and linked.",
        ),
        "no_leader": Kind(
            "This member knows no leader, so configurations cannot be changed.",
            "Start more than half of the voters. If they are lost, see [No majority](failures.md#no-majority).",
        ),
        "no_majority": Kind(
            "This member does not hear more than half of the voters, so its instance lists may be out of date.",
            "Start the members, or repair the network. If they are lost, see [No majority](failures.md#no-majority).",
        ),
        "leader_unreachable": Kind(
            "Other members have a leader, but this one does not reach it.", "Repair the network."
        ),
        "behind": Kind(
            "A member has not applied a change that another one applied 5 s ago.", "Check its disk, network and log."
        ),
        "removed": Kind(
            "This node is no member any more, and refuses clients.",
            "Stop it. To join again, move its data folder aside and start it.",
        ),
    },
    "Two sites": {
        "standby_unreachable": Kind(
            "No member of the primary site reaches the standby site, which therefore gets no changes.",
            "Repair the link, or start its members.",
        ),
        "primary_unreachable": Kind(
            "No member of the standby site reaches the primary site. It serves its data, and refuses changes.",
            "Repair the link. If the primary is lost, [force a promotion](sites.md#forced-promotion).",
        ),
        "standby_lags": Kind(
            "Every member of the standby site lacks a change that is older than `--standby-lag-seconds`.",
            "Check the link and the disks of that site.",
        ),
        "promotion_unfinished": Kind(
            "A planned promotion began 10 s ago, and the former primary still has votes.",
            "Start the members of the new primary and repair the link, or promote the former one again.",
        ),
        "awaiting_promotion": Kind(
            "This member knows of a forced promotion, but does not have the data of the promoted site yet.",
            "Repair the link. If no site takes writes, [force a promotion again](sites.md#an-interrupted-promotion).",
        ),
        "era_refused": Kind(
            "Members that were removed or are out of date were promoted by force, and the others do not follow them.",
            "Stop the side that is out of date ([details](sites.md#a-promotion-that-is-not-followed)).",
        ),
        "unmerged_changes": Kind(
            "A member has kept changes that the site lacked when it was promoted by force.",
            "Apply those that are needed, and dismiss them ([details](sites.md#unmerged-changes)).",
        ),
        "work_held": Kind(
            "A forced promotion holds scheduled changes or rollouts, which the former primary may have cancelled.",
            "End the unwanted ones, and run `nacos-core cluster resume` "
            "([details](changes.md#after-a-forced-promotion)).",
        ),
        "site_refused": Kind(
            "The cluster has not stored the `--site` of this member.", "Follow the reason in the text."
        ),
    },
    "Disk and memory": {
        "disk_full": Kind(
            "The disk is full, so stored data cannot be changed.",
            "Free some space ([details](operations.md#full-disk)).",
        ),
        "disk_hangs": Kind(
            "A sync of the log has been open for 5 s.", "Check the disk ([details](operations.md#hanging-disk))."
        ),
        "folder_damaged": Kind(
            "This member has a damaged data folder, and waits for a majority to heal from.",
            "Start the other members, or promote a standby site ([details](failures.md#no-majority)).",
        ),
        "folder_unmended": Kind(
            "A running node cannot check or repair its files, so its next start may fail.",
            "Take a backup now. The log names the cause.",
        ),
        "disk_unreliable": Kind(
            "A node has found damage twice within seven days.",
            "Replace the disk ([details](failures.md#checks-of-a-running-node)).",
        ),
        "memory_short": Kind(
            "Stored data fills more than 80 % of its share of the memory of the smallest member.",
            "Remove data, or raise the memory of that member ([details](limits.md#stored-data)).",
        ),
        "history_short": Kind(
            "Stored data and the history of the retention time fill more than 80 % of that share.",
            "Raise the memory, or lower `--config-history-days` ([details](changes.md#when-room-is-short)).",
        ),
        "audit_short": Kind(
            "The audit log of a member cannot hold the whole retention time for much longer.",
            "Send `audit.jsonl` to a log collector, or lower `--config-history-days` "
            "([details](changes.md#the-audit-log)).",
        ),
        "application_refused": Kind(
            "An application is refused again and again: for a name or a content, or for its login or permissions.",
            "`nacos-core access report` names the application ([details](access.md#refused-input)).",
        ),
        "file_stuck": Kind(
            "`nacos-core sync` cannot build, write, check or reload a file, so its program has an old one.",
            "The member's log names the file, and the log of `sync` says why ([details](sync-and-run.md#sync)).",
        ),
        "auth_forgotten": Kind(
            "A member runs without `--auth`, but its cluster has authentication. It refuses clients, or soon will.",
            "Start it with `--auth on` ([details](users.md#data-that-has-run-with-authentication)).",
        ),
        "enforcement_ignored": Kind(
            "A member runs without authentication, so enforced namespaces are open there.",
            "Start it with `--auth observe` or `--auth on` ([details](access.md#enforced-namespaces)).",
        ),
        "encryption_stalled": Kind(
            "Files in plain text or with an old key cannot be rewritten, usually because the disk is full.",
            "`nacos-core key status` names the cause ([details](tls.md#encryption-of-stored-data)).",
        ),
        "data_key": Kind(
            "The key file has changed and cannot be used, so the next start may fail.",
            "`nacos-core key status` names the cause ([details](tls.md#encryption-of-stored-data)).",
        ),
    },
    "Access": {
        "token_expires": Kind(
            "An access token that this member has seen in use ends within 14 days, or is still sent after its end.",
            "Give its program a new token, and remove the old one. `nacos_core_token_days_left` names it.",
        ),
    },
    "Services": {
        "list_large": Kind(
            "The instance list of a service has over 80 % of the size that gRPC clients accept.",
            "Shorten the metadata of its instances, or split it ([details](limits.md#large-instance-lists)).",
        ),
        "list_too_large": Kind(
            "The instance list of a service is too large for gRPC clients, so they keep an old list or have none.",
            "Shorten the metadata of its instances, or split it. `nacos-core status` names the service.",
        ),
    },
    "Clocks": {
        "clock_differs": Kind(
            "The clock of a member differs from the time of the cluster by more than 3 s.",
            "Synchronize the clocks of all members. `nacos_core_clock_offset_seconds` has the difference "
            "([details](failures.md#clocks)).",
        ),
    },
    "Data of a member": {
        "schemas_unchecked": Kind(
            "Configurations have a [schema](schemas.md#schemas), but this member cannot import their library. "
            "It refuses their writes.",
            "Install nacos-core again, with its dependencies.",
        ),
        "copy_paused": Kind(
            "The cluster was restored from a backup, so webhooks, scheduled changes and rollouts are paused.",
            "If it replaces the original, run `nacos-core cluster resume` "
            "([details](backup.md#a-restored-copy-is-paused)).",
        ),
        "old_folder": Kind(
            "A member was started from an older copy of its data folder. It refuses clients until it has caught up.",
            "If the trouble lasts, transfer the leadership, or move the folder aside and start the member again.",
        ),
        "state_differs": Kind(
            "The data of a member is wrong. It refuses clients until it has fetched that of the others.",
            "Wait for the repair, and report the details from its log ([details](failures.md#different-data)).",
        ),
        "other_history": Kind(
            "A member holds acknowledged writes that the others have lost, and refuses clients.",
            "Keep its data folder, and follow [Two histories](failures.md#two-histories).",
        ),
        "state_disputed": Kind(
            "The data of the members differs, and no majority has confirmed one version.",
            "Start all members. If that does not help, see [If it is undecided](failures.md#if-it-is-undecided).",
        ),
        "command_failed": Kind(
            "A change failed unexpectedly on this member, and no majority has confirmed its data since.",
            "Read its log ([details](failures.md#a-change-that-fails)).",
        ),
    },
    "Member lists and data folders": {
        "not_a_member": Kind(
            "An address is in the member list, but is no member.",
            "Move any data folder of that node aside and start it, or take it off the list.",
        ),
        "not_listed": Kind(
            "A member is not in the member list.", "Add it to the list, or remove it with `nacos-core cluster remove`."
        ),
        "other_cluster": Kind(
            "An address in the member list or in `--join` belongs to another cluster.",
            "Move the data folder of that node aside and start it, or take it off the list.",
        ),
        "cluster_replaced": Kind(
            "The cluster of this member was recovered without it, so it refuses clients.",
            "Set its folder aside, and let it join the recovered cluster ([details](backup.md#lost-members-return)).",
        ),
        "replaced_member": Kind(
            "A member of the cluster from which this one was recovered has returned.",
            "Set the folder of that member aside, and let it join ([details](backup.md#lost-members-return)).",
        ),
        "two_clusters": Kind(
            "Another cluster has a member at the address of this node, or names it in `--cluster` or `--join`.",
            "The text says what each side holds ([details](clusters.md#rival-data-folders)).",
        ),
        "copied_folder": Kind(
            "A node runs with a copy of the data folder of a member.",
            "Stop it, move that folder aside, and start it again.",
        ),
        "lost_data": Kind(
            "So many members have returned without data that no majority is left.",
            "Put their data folders back, promote a standby site, or [recover](../guides/recover.md) from one member.",
        ),
        "address_taken": Kind("Two members have the same address.", "Give each its own address with `--advertise`."),
    },
}
"""The kinds by the heading of their group."""
