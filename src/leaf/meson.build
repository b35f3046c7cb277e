subdir('handshake')
subdir('remotes')

# Compiled in management_lib; src/meson.build says why.
leaf_sources = files(
  'domains.cpp',
  'gateway_replies.cpp',
  'import_depths.cpp',
  'interest_table.cpp',
  'rules.cpp') + leaf_handshake_sources + leaf_remotes_sources
