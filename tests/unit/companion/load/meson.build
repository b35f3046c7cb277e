# Tests of src/companion/load; sources by hand, in alphabetical order.
test('load', executable('load_test',
  ['contents_test.cpp',
   'ledger_test.cpp',
   'limit_test.cpp',
   'mix_layout_test.cpp',
   'mix_ledger_test.cpp',
   'mix_script_test.cpp',
   'plan_test.cpp',
   'schedule_test.cpp',
   'stream_book_test.cpp'],
  dependencies: [tests_precompiled_dep, load_dep, gtest_dep],
  override_options: test_options),
  suite: 'unit', protocol: 'gtest')
