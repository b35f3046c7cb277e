tune_lib = static_library('tune',
  'boot_files.cpp',
  'journal.cpp',
  'planner.cpp',
  'refusal.cpp',
  'transaction.cpp',
  'tune.cpp',
  'writer.cpp',
  # Cold code: one block, lightly optimized, builds fastest.
  override_options: ['optimization=1', 'unity_size=20'],
  dependencies: [doctor_dep])
tune_dep = declare_dependency(link_with: tune_lib, dependencies: [doctor_dep])
