# Tests of src/companion/client; sources by hand, in alphabetical order.
test('client', executable('client_test',
  ['connection_test.cpp',
   'connection_tls_test.cpp',
   'credentials_test.cpp',
   'jetstream_answers_test.cpp',
   'target_test.cpp',
   'tls_stream_test.cpp'],
  dependencies: [tests_precompiled_dep, client_dep, gtest_dep, gmock_dep],
  override_options: test_options),
  suite: 'unit', protocol: 'gtest')
