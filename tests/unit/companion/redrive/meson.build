# Tests of src/companion/redrive; sources by hand, in alphabetical order.
test('redrive', executable('redrive_test',
  ['answer_test.cpp',
   'dead_letter_test.cpp',
   'origin_test.cpp',
   'redrive_test.cpp',
   'tally_test.cpp'],
  dependencies: [tests_precompiled_dep, redrive_dep, gtest_dep, gmock_dep],
  override_options: test_options),
  suite: 'unit', protocol: 'gtest')
