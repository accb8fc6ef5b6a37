// Preloaded before libfaketime, to correct two kinds of deadlines. SECONDS_BEHIND is set when
// compiling.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <linux/futex.h>
#include <stdarg.h>
#include <sys/syscall.h>
#include <time.h>

// libfaketime doesn't shift those of futexes. gRPC's waits would end at once, and each kubelet
// would take all processor time.
long syscall(long number, ...) {
  long words[6];
  va_list list;
  va_start(list, number);
  for (int i = 0; i < 6; ++i) words[i] = va_arg(list, long);
  va_end(list);
  struct timespec real;
  if (number == SYS_futex && (words[1] & FUTEX_CLOCK_REALTIME) != 0 && words[3] != 0) {
    real = *(const struct timespec*)words[3];
    real.tv_sec += SECONDS_BEHIND;
    words[3] = (long)&real;
  }
  static long (*next)(long, ...);
  if (next == NULL) next = dlsym(RTLD_NEXT, "syscall");
  return next(number, words[0], words[1], words[2], words[3], words[4], words[5]);
}

// It does shift those of Asio's monotonic timers. One that is already due would fire days later.
int timerfd_settime(int fd, int flags, const struct itimerspec* next, struct itimerspec* former) {
  return (int)syscall(SYS_timerfd_settime, fd, flags, next, former);
}
