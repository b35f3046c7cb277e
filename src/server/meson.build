# Compiled in server_lib; src/meson.build says why.
server_sources = files(
  'bind.cpp',
  'peer_check.cpp',
  'resources.cpp',
  'server.cpp',
  'startup.cpp',
  'successor.cpp')
