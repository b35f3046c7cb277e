tune_lib = static_library('tune',
  'boot_files.cpp',
  'journal.cpp',
  'planner.cpp',
  'refusal.cpp',
  'transaction.cpp',
  'tune.cpp',
  'writer.cpp',
  override_options: cold_options + ['unity_size=20'],
  dependencies: [precompiled_dep, doctor_dep])
tune_dep = declare_dependency(link_with: tune_lib, dependencies: [doctor_dep])
