leaf_handshake_sources = files(
  'access.cpp',
  'greetings.cpp',
  'link_compression.cpp',
  'objections.cpp',
  'roles.cpp')
