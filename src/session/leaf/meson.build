# What a message passes, and the rest.
leaf_link_sources = files()
leaf_link_cold_sources = files()
