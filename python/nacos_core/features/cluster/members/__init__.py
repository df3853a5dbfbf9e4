"""Members of the cluster, for operators: their health, their clients, and changes of the list."""
