# Tests of src/transport; sources by hand, in alphabetical order.
test('transport', executable('transport_test',
  ['deflate_test.cpp',
   'dialing_test.cpp',
   'ocsp_cache_test.cpp',
   'proxy_layer_test.cpp',
   'tls_layer_test.cpp',
   'tls_record_layer_test.cpp',
   'websocket_layer_test.cpp',
   'websocket_writer_test.cpp'],
  dependencies: [tests_precompiled_dep, transport_dep, gtest_dep],
  override_options: test_options),
  suite: 'unit', protocol: 'gtest')
