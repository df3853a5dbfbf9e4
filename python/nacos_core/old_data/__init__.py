"""All that only the data of earlier releases needs: the former rules of the log, and the former stored forms.

An old entry of the log keeps its old rules. Records take their numbers from the counter of events, so newer rules would
shift later ids, and stored refusals would become writes. Handlers and tasks never ask for these rules, because a node
raises the used version before it writes. The features and this folder import each other's pure modules.
"""
