# Tests of src/raft; sources by hand, in alphabetical order.
test('raft', executable('raft_test',
  ['chaos.cpp',
   'chaos_test.cpp',
   'frames_test.cpp',
   'group_test.cpp',
   'log_test.cpp',
   'rest_test.cpp',
   'rules_test.cpp',
   'world.cpp'],
  include_directories: '../store',
  dependencies: [tests_precompiled_dep, raft_dep, gtest_dep],
  override_options: test_options),
  suite: 'unit', protocol: 'gtest', timeout: 300)
