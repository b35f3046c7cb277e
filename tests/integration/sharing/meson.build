# Imports, exports and subject mappings.
