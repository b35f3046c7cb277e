# Tests of src/gateway; sources by hand, in alphabetical order.
test('gateway', executable('gateway_test',
  ['dialer_test.cpp',
   'gossip_test.cpp',
   'handshake_test.cpp',
   'state_test.cpp',
   'stream_sharing_test.cpp'],
  dependencies: [tests_precompiled_dep, gateway_dep, gtest_dep],
  override_options: test_options),
  suite: 'unit', protocol: 'gtest')
