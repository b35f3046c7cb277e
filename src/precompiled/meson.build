# Meson precompiles a header for one target. Here one target does it for all libraries of src/: they are
# compiled with the same flags, which the compiler checks before it uses the result.
#
# The code that cleans up after an exception would take 6 % of the compiler's time. A target that throws or
# catches does without this header. Exceptions still pass through the others: see base/exceptions.h.
without_exceptions = ['-fno-exceptions', '-funwind-tables']
precompiling_args = []
if cxx.get_id() == 'clang'
  # Its result names the header by its absolute path. The seed keeps ccache from giving it to another clone.
  precompiling_args = ['-fpch-instantiate-templates', '-Xclang', '-fno-pch-timestamp',
                       '-frandom-seed=' + meson.project_build_root().underscorify()]
endif
precompiled_lib = static_library('precompiled', 'holder.cpp', cpp_pch: 'header/common.h',
  cpp_args: [without_exceptions, precompiling_args], dependencies: threads_dep)
# The path is relative to the build folder, as Meson's own are: so a cache serves builds in other places, too.
folder = 'src/precompiled/libprecompiled.a.p'

# Made after that library, and a header to Meson: whoever names it as a source waits for it.
# For clang, ccache reads the .sum file and the preprocessed text, which are the same in all clones.
precompiled_finish = ['sh', '-c', 'cat "$2" >"$1.pch.sum" && touch "$0"', '@OUTPUT@']
precompiled_done = custom_target('precompiled_done', input: precompiled_lib, output: 'precompiled_done.h',
  command: [precompiled_finish, folder / 'common.h', files('header/common.h')])

if cxx.get_id() == 'clang'
  # It refuses a header of another level of optimization, and a release build has three.
  use = cold_options == [] ? ['-include-pch', folder / 'common.h.pch'] : []
else
  # GCC takes the first folder that has common.h or its precompiled form.
  use = ['-I' + folder, '-I' + meson.current_source_dir() / 'header', '-include', 'common.h']
  if cold_options != [] and cxx.has_argument('-munroll-only-small-loops')
    # From GCC 13 on, -O2 and -O3 imply these, and a file without them cannot use the header.
    use += ['-munroll-only-small-loops', '-mvzeroupper']
  endif
endif
# Programs can use it if they are position independent, as the libraries are.
precompiled_dep = declare_dependency(sources: precompiled_done, compile_args: ['-fPIC', without_exceptions, use])
