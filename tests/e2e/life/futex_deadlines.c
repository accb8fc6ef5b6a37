// Preloaded beside libfaketime, which doesn't shift the deadlines of futexes. gRPC's waits would
// end at once, and each kubelet would take all processor time. DAYS_BEHIND is set when compiling.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <linux/futex.h>
#include <stdarg.h>
#include <sys/syscall.h>
#include <time.h>

long syscall(long number, ...) {
  long words[6];
  va_list list;
  va_start(list, number);
  for (int i = 0; i < 6; ++i) words[i] = va_arg(list, long);
  va_end(list);
  struct timespec real;
  if (number == SYS_futex && (words[1] & FUTEX_CLOCK_REALTIME) != 0 && words[3] != 0) {
    real = *(const struct timespec*)words[3];
    real.tv_sec += DAYS_BEHIND * 86400L;
    words[3] = (long)&real;
  }
  static long (*next)(long, ...);
  if (next == NULL) next = dlsym(RTLD_NEXT, "syscall");
  return next(number, words[0], words[1], words[2], words[3], words[4], words[5]);
}
