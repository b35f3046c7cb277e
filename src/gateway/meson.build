# Compiled in management_lib; src/meson.build says why.
gateway_sources = files(
  'core.cpp',
  'dialer.cpp',
  'gateways.cpp',
  'gossip.cpp',
  'handshake.cpp',
  'link.cpp',
  'login.cpp',
  'own_info.cpp',
  'remote.cpp',
  'state.cpp',
  'stream_sharing.cpp')
