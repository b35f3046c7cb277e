# Tests of src/subject; sources by hand, in alphabetical order.
test('subject', executable('subject_test',
  ['filter_tree_test.cpp',
   'group_name_test.cpp',
   'match_cache_test.cpp',
   'node_pool_test.cpp',
   'reclaim_test.cpp',
   'shape_test.cpp',
   'split_ordered_list_test.cpp',
   'subject_index_property_test.cpp',
   'subject_index_stress_test.cpp',
   'subject_index_test.cpp',
   'subject_test.cpp'],
  dependencies: [subject_dep, gtest_dep, threads_dep],
  override_options: cold_options),
  suite: 'unit', protocol: 'gtest')

# Its threads are fibers, which the sanitizers cannot follow.
if sanitizer == 'none'
  test('subject_model', executable('subject_model_test',
    ['index_core_model_test.cpp',
     'model.cpp'],
    dependencies: [subject_dep, gtest_dep, threads_dep],
    override_options: cold_options),
    suite: 'unit', protocol: 'gtest')
endif
