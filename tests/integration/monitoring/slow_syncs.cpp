// A library for LD_PRELOAD that makes each sync, and each write that may be one, take 10 ms longer.
#include <dlfcn.h>
#include <unistd.h>

namespace {

template <class Function>
Function* AfterDelay(const char* name) {
  ::usleep(10'000);
  return reinterpret_cast<Function*>(::dlsym(RTLD_NEXT, name));
}

}  // namespace

// The assembler names avoid a clash with the declarations of libc.
// NOLINTBEGIN(misc-use-internal-linkage)
int SlowSync(int fd) __asm__("fdatasync");
int SlowSync(int fd) { return AfterDelay<decltype(SlowSync)>("fdatasync")(fd); }

ssize_t SlowWrite(int fd, const void* pieces, int count, off_t at,
                  int flags) __asm__("pwritev64v2");
ssize_t SlowWrite(int fd, const void* pieces, int count, off_t at, int flags) {
  return AfterDelay<decltype(SlowWrite)>("pwritev64v2")(fd, pieces, count, at, flags);
}
// NOLINTEND(misc-use-internal-linkage)
