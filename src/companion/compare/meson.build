compare_lib = static_library('compare',
  'collect.cpp',
  'command.cpp',
  'compare.cpp',
  'disturbance.cpp',
  'placement.cpp',
  'schedule.cpp',
  'server_process.cpp',
  'suite.cpp',
  'sweep.cpp',
  'sweep_verdict.cpp',
  override_options: cold_options + ['unity_size=12'],
  dependencies: [precompiled_dep, report_dep])
compare_dep = declare_dependency(link_with: compare_lib, dependencies: [report_dep])
