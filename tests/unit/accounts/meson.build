# The catalog, links and mappings.
