// Starts a program of the bundle with the bundle's own glibc, wherever the bundle lies. A copy of
// this static program in bin/, bin/kubus-bundle/helpers or bin/kubus-bundle/fallback starts the
// program of the same name in bin/kubus-bundle/programs.
//
// The kernel finds a program's loader only by an absolute path. So these programs name
// /proc/self/fd/KUBUS_LOADER_FD as their loader, and the launcher opens it there. Running the
// loader as a command instead would change /proc/PID/exe and the command line, which Kubus relies
// on.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

static const char kSystemPath[] = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

static _Noreturn void fail(const char* verb, const char* path) {
  fprintf(stderr, "kubus: cannot %s %s: %s\n", verb, path, strerror(errno));
  exit(127);
}

static char* joined(const char* first, const char* second) {
  char* out = NULL;
  if (asprintf(&out, "%s%s", first, second) < 0) fail("name", second);
  return out;
}

// The bundle's helpers come before the system's programs, and its fallbacks after them.
static void set_path(const char* bundle) {
  const char *helpers = joined(bundle, "/helpers:"), *given = getenv("PATH");
  if (given == NULL || *given == '\0') given = kSystemPath;
  if (strncmp(given, helpers, strlen(helpers)) == 0) return;
  char* path = NULL;
  if (asprintf(&path, "%s%s:%s:%s/fallback", helpers, given, kSystemPath, bundle) >= 0)
    setenv("PATH", path, 1);
}

// OpenSSL knows only Debian's place. The system's list comes first, because administrators add to
// it.
static void set_certificates(const char* bundle) {
  const char* lists[] = {"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt",
                         "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem",
                         joined(bundle, "/share/ca-certificates.crt")};
  if (getenv("SSL_CERT_DIR") != NULL) return;
  for (size_t i = 0; i < sizeof lists / sizeof *lists; ++i) {
    if (access(lists[i], R_OK) == 0) setenv("SSL_CERT_FILE", lists[i], 0);
  }
}

// Starts the program from a read-only mount of its file. Returns if the kernel can't make one.
static void start_read_only(char** words) {
  struct mount_attr read_only = {.attr_set = MOUNT_ATTR_RDONLY, .propagation = MS_PRIVATE};
  int fd = open_tree(AT_FDCWD, words[0], OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
  if (fd < 0 || mount_setattr(fd, "", AT_EMPTY_PATH, &read_only, sizeof read_only) != 0) return;
  setenv("_LIBCONTAINER_CLONED_BINARY", "1", 1);  // crun still checks the mount
  fexecve(fd, words, environ);
}

// `crun exec` ignores the container's oomScoreAdj, so the kernel would kill the application for a
// greedy command. The command inherits the value that this sets.
static void adopt_oom_score(const char* process_file) {
  static const char kField[] = "\"oomScoreAdj\":";
  FILE* in = fopen(process_file, "re");
  char* text = NULL;
  size_t size = 0;
  if (in == NULL || getdelim(&text, &size, '\0', in) < 0) return;
  const char* field = strstr(text, kField);
  if (field == NULL) return;
  int out = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
  if (out >= 0) dprintf(out, "%ld", strtol(field + strlen(kField), NULL, 10));
}

// crun starts itself again from a read-only copy, so that no container can change its file. That
// copy would find no library beside it, and a container must not inherit the loader's descriptor.
// So crun is the argument of its loader, and copies that. If the loader is read-only from the
// start, crun loads its libraries only once.
static _Noreturn void start_crun(const char* bundle, int argc, char** argv) {
  char* start[] = {joined(bundle, "/lib/ld.so"), "--library-path", joined(bundle, "/lib"),
                   joined(bundle, "/programs/crun")};
  char** words = calloc(sizeof start / sizeof *start + argc, sizeof *words);
  if (words == NULL) fail("start", "crun");
  memcpy(mempcpy(words, start, sizeof start), argv + 1, (argc - 1) * sizeof *words);
  for (int i = 1; i + 1 < argc; ++i) {
    if (strcmp(argv[i], "--process") == 0) adopt_oom_score(argv[i + 1]);
  }
  start_read_only(words);
  execv(words[0], words);
  fail("start", words[0]);
}

int main(int argc, char** argv) {
  static char folder[PATH_MAX];
  if (readlink("/proc/self/exe", folder, sizeof folder - 1) < 0) fail("read", "/proc/self/exe");
  char* name = strrchr(folder, '/');
  *name++ = '\0';
  const char* bundle = joined(folder, "/kubus-bundle");
  if (strncmp(name, "kubus", strlen("kubus")) == 0) {
    set_path(bundle);
    set_certificates(bundle);
    if (access("/usr/share/zoneinfo/Europe", F_OK) != 0)
      setenv("TZDIR", joined(bundle, "/share/zoneinfo"), 0);
  } else {
    bundle = joined(folder, "/..");
    if (strcmp(name, "crun") == 0) start_crun(bundle, argc, argv);
    setenv("XTABLES_LIBDIR", joined(bundle, "/lib/xtables"), 1);
  }

  // It stays open after exec: an emulator reads the loader only then.
  const char* loader = joined(bundle, "/lib/ld.so");
  int fd = open(loader, O_RDONLY | O_CLOEXEC);
  if (fd < 0 || dup2(fd, KUBUS_LOADER_FD) < 0) fail("open", loader);
  const char* program = joined(joined(bundle, "/programs/"), name);
  execv(program, argv);
  fail("start", program);
}
