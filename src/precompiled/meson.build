# Meson precompiles a header for one target. Here one target does it for all libraries of src/: they are
# compiled with the same flags, which the compiler checks before it uses the result.
precompiled_lib = static_library('precompiled', 'holder.cpp', cpp_pch: 'header/common.h',
  dependencies: threads_dep)
# Made after that library, and a header to Meson: whoever names it as a source waits for it.
precompiled_done = custom_target('precompiled_done', input: precompiled_lib, output: 'precompiled_done.h',
  command: [find_program('touch'), '@OUTPUT@'])
# The compiler takes the first folder that has common.h or its precompiled form. The path is relative to
# the build folder, as Meson's own are: so a cache serves builds in other places, too.
# Programs can use it if they are position independent, as the libraries are.
precompiled_dep = declare_dependency(sources: precompiled_done,
  compile_args: ['-fPIC', '-Isrc/precompiled/libprecompiled.a.p',
                 '-I' + meson.current_source_dir() / 'header', '-include', 'common.h'])
