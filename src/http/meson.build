# Compiled in transport_cold_lib, which is one block.
http_sources = files(
  'escape.cpp',
  'fetched.cpp',
  'request.cpp',
  'response.cpp',
  'target.cpp')
