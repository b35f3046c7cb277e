sim_lib = static_library('sim',
  'checks.cpp',
  'faults.cpp',
  'gateway_node.cpp',
  'interest.cpp',
  'join.cpp',
  'network.cpp',
  'node.cpp',
  'node_actions.cpp',
  'node_upgrade.cpp',
  'scenario.cpp',
  'seeds.cpp',
  'simulation.cpp',
  'supercluster.cpp',
  'taken_out.cpp',
  override_options: cold_options,
  dependencies: [precompiled_dep, cluster_dep, gateway_dep])
sim_dep = declare_dependency(link_with: sim_lib, dependencies: [cluster_dep, gateway_dep])

simulation_needs = [tests_precompiled_dep, leaf_dep, sim_dep, gtest_dep]
simulation_cases = static_library('simulation_cases', 'leaf_simulation_test.cpp', 'simulation_test.cpp',
  'supercluster_test.cpp', pic: false, dependencies: simulation_needs, override_options: test_options)
# The linker keeps the first copy of a template, and those of the cases are not optimized.
test('simulation', executable('simulation_test', link_whole: [sim_lib, cluster_lib, gateway_lib, leaf_lib, simulation_cases],
  dependencies: simulation_needs),
  # The mutants test the simulator's checks, which one build is enough for.
  args: sanitizer == 'none' ? [] : ['--gtest_filter=-Mutants.*'],
  suite: 'unit', priority: 1, protocol: 'gtest')
executable('mesh_simulator', 'main.cpp', dependencies: [sim_dep], override_options: cold_options)
