# As src/precompiled does it, for programs that are compiled with `test_options`.
tests_precompiled = executable('precompiled', 'holder.cpp', cpp_pch: 'header/test.h', cpp_args: precompiling_args,
  dependencies: [threads_dep, gtest_dep, gmock_dep], override_options: test_options)
folder = 'tests/precompiled/precompiled.p'
tests_precompiled_done = custom_target('tests_precompiled_done', input: tests_precompiled,
  output: 'precompiled_done.h', command: [precompiled_finish, folder / 'test.h', files('header/test.h')])

if cxx.get_id() == 'clang'
  use = ['-include-pch', folder / 'test.h.pch']
else
  use = ['-I' + folder, '-I' + meson.current_source_dir() / 'header', '-include', 'test.h']
endif
# The macro is what gtest_dep defines; programs that do without it have to agree.
# There are some fifty of these programs, and lld and gold link them in a fraction of the default linker's time.
tests_precompiled_dep = declare_dependency(sources: tests_precompiled_done,
  compile_args: ['-DGTEST_HAS_PTHREAD=1', use], dependencies: threads_dep,
  link_args: cxx.get_supported_link_arguments('-fuse-ld=' + (cxx.get_id() == 'clang' ? 'lld' : 'gold')))
