mnl_dep = dependency('libmnl', include_type: 'system')
doctor_lib = static_library('doctor',
  'capture.cpp',
  'check_table.cpp',
  'cpu_checks.cpp',
  'findings_text.cpp',
  'fitness.cpp',
  'latency_probe.cpp',
  'live_tree.cpp',
  'netlink.cpp',
  'network_checks.cpp',
  'settings.cpp',
  'setup_file.cpp',
  'system_checks.cpp',
  'threads.cpp',
  'verdict.cpp',
  override_options: cold_options + ['unity_size=20'],
  dependencies: [precompiled_dep, host_dep, io_dep, json_dep, mnl_dep])
doctor_dep = declare_dependency(link_with: doctor_lib, dependencies: [host_dep, io_dep, json_dep, mnl_dep])
