# Only the header: the library and the thirty that it needs are loaded when a configuration uses them.
curl_header_dep = dependency('libcurl', version: '>=7.75').partial_dependency(compile_args: true, includes: true)
# Compiled in transport_cold_lib, which is one block.
http_sources = files(
  'curl_session.cpp',
  'escape.cpp',
  'request.cpp',
  'response.cpp')
