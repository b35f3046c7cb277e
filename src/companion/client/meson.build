client_lib = static_library('client',
  'connect_line.cpp',
  'connection.cpp',
  'credentials.cpp',
  'jetstream_answers.cpp',
  'runtime.cpp',
  'target.cpp',
  'tls_stream.cpp',
  dependencies: [precompiled_dep, auth_dep, io_dep, json_dep, proto_dep, transport_dep, openssl_dep])
client_dep = declare_dependency(link_with: client_lib,
  dependencies: [auth_dep, io_dep, json_dep, proto_dep, transport_dep, openssl_dep])
