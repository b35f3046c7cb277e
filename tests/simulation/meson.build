# The simulated cluster: some seeds as a test, and as many as anyone likes by hand.
test('simulation', executable('simulation_test', 'leaf_simulation_test.cpp', 'simulation_test.cpp',
  'supercluster_test.cpp',
  dependencies: [tests_precompiled_dep, leaf_dep, sim_dep, gtest_dep], override_options: test_options),
  # The mutants test the simulator's checks, which one build is enough for.
  args: sanitizer == 'none' ? [] : ['--gtest_filter=-Mutants.*'],
  suite: 'unit', priority: 1, protocol: 'gtest')
simulation_run = executable('simulation_run', 'main.cpp', dependencies: [sim_dep], override_options: cold_options)
