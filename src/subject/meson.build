subject_lib = static_library('subject',
  'bucket_array.cpp',
  'filter.cpp',
  'filter_tree.cpp',
  'generations.cpp',
  'group_name.cpp',
  'match_cache.cpp',
  'match_result.cpp',
  'node_pool.cpp',
  'pattern.cpp',
  'shape.cpp',
  'signposts.cpp',
  'subject.cpp',
  'subject_index.cpp',
  'transform.cpp',
  dependencies: [precompiled_dep, base_dep])
transform_lib = static_library('transform', 'transform_check.cpp',
  override_options: cold_options, dependencies: [precompiled_dep, base_dep])
subject_dep = declare_dependency(link_with: [subject_lib, transform_lib], dependencies: [base_dep])
