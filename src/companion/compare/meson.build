compare_lib = static_library('compare',
  'collect.cpp',
  'command.cpp',
  'compare.cpp',
  'disturbance.cpp',
  'placement.cpp',
  'schedule.cpp',
  'server_process.cpp',
  'suite.cpp',
  override_options: cold_options,
  dependencies: [precompiled_dep, report_dep])
compare_dep = declare_dependency(link_with: compare_lib, dependencies: [report_dep])
