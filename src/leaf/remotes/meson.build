leaf_remotes_sources = files()
