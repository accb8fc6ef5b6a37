// The program of the life test's small Pods. It is static, so its image has nothing else.
//   site page, site neighbour      answers requests on port 8080 with that word
//   site shop HOST                 the same, after a query to the PostgreSQL there
//   site knock NAME DESK TARGET…   keeps connecting to port 8080 of the targets, and reports to
//                                  DESK
//   site fill FILE                 leaves 2 % of the file's disk free
//   site hoard FILE                takes all the room that it gets, and prints how many MiB
#include <arpa/inet.h>
#include <err.h>
#include <fcntl.h>
#include <netdb.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum { kPort = 8080, kPostgresPort = 5432, kMaxTargets = 4 };

static void set_timeout(int socket, int option, int milliseconds) {
  struct timeval time = {.tv_sec = milliseconds / 1000, .tv_usec = milliseconds % 1000 * 1000};
  setsockopt(socket, SOL_SOCKET, option, &time, sizeof time);
}

// Returns a connected socket, or -1.
static int dial(const char* host, int port, int type, int milliseconds) {
  struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = type};
  struct addrinfo* found;
  if (getaddrinfo(host, NULL, &hints, &found) != 0) return -1;
  ((struct sockaddr_in*)found->ai_addr)->sin_port = htons(port);
  int connection = socket(AF_INET, type, 0);
  set_timeout(connection, SO_SNDTIMEO, milliseconds);
  if (connect(connection, found->ai_addr, found->ai_addrlen) != 0) {
    close(connection);
    connection = -1;
  }
  freeaddrinfo(found);
  return connection;
}

// Sends a message to PostgreSQL. Returns whether it gets ready for the next one without an error.
static bool exchange(int database, const char* message, size_t size) {
  if (write(database, message, size) < 0) return false;
  unsigned char header[5];
  char body[1024];
  while (recv(database, header, sizeof header, MSG_WAITALL) == sizeof header && header[0] != 'E') {
    ssize_t length = (header[3] << 8 | header[4]) - 4;
    if (length > (ssize_t)sizeof body || recv(database, body, length, MSG_WAITALL) != length) break;
    if (header[0] == 'Z') return true;
  }
  return false;
}

// Keeps its connection and waits for replies without a limit, as drivers do by default.
static bool query(const char* host) {
  static const char kLogin[] = "\0\0\0\45\0\3\0\0user\0vote\0database\0postgres\0";
  static const char kQuery[] = "Q\0\0\0\37select max(id) from orders";
  static int database = -1;
  if (database >= 0 && exchange(database, kQuery, sizeof kQuery)) return true;
  close(database);
  database = dial(host, kPostgresPort, SOCK_STREAM, 1000);
  if (exchange(database, kLogin, sizeof kLogin) && exchange(database, kQuery, sizeof kQuery))
    return true;
  close(database);
  database = -1;
  return false;
}

// Returns whether the client has sent a request and still waits. Probes and knocks only connect.
static bool awaits_answer(int client) {
  char request[4096];
  set_timeout(client, SO_RCVTIMEO, 200);
  return read(client, request, sizeof request) > 0 && recv(client, request, 1, MSG_DONTWAIT) != 0;
}

static void serve(const char* name, const char* database) {
  struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(kPort)};
  int listener = socket(AF_INET, SOCK_STREAM, 0);
  setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
  if (bind(listener, (struct sockaddr*)&address, sizeof address) != 0) err(1, "cannot bind");
  listen(listener, SOMAXCONN);
  for (;;) {
    int client = accept(listener, NULL, NULL);
    if (awaits_answer(client)) {
      dprintf(client, "HTTP/1.1 %s\r\nConnection: close\r\nContent-Length: %zu\r\n\r\n%s",
              database == NULL || query(database) ? "200 OK" : "500 No Database", strlen(name),
              name);
    }
    close(client);
  }
}

// Each report has all successes so far, so a lost report hides none.
static void knock(const char* name, const char* desk, char** targets, int count) {
  int successes[kMaxTargets] = {0};
  for (int i = 0;; i = (i + 1) % count) {
    int connection = dial(targets[i], kPort, SOCK_STREAM, 100);
    successes[i] += connection >= 0;
    close(connection);
    int report = dial(desk, kPort, SOCK_DGRAM, 100);
    dprintf(report, "%s %s %s %d %d", name, getenv("NODE"), targets[i], connection >= 0,
            successes[i]);
    close(report);
    usleep(150 * 1000);
  }
}

static void fill(const char* path) {
  int file = open(path, O_WRONLY | O_CREAT, 0600);
  struct statvfs disk;
  if (fstatvfs(file, &disk) != 0) err(1, "cannot open %s", path);
  long blocks = (long)disk.f_bavail - (long)disk.f_blocks / 50;
  if (blocks > 0 && posix_fallocate(file, 0, blocks * (long)disk.f_frsize) != 0)
    errx(1, "cannot fill %s", path);
  pause();
}

static void hoard(const char* path) {
  int file = open(path, O_WRONLY | O_CREAT, 0600);
  long mebibytes = 0;
  while (posix_fallocate(file, mebibytes << 20, 1 << 20) == 0) ++mebibytes;
  dprintf(STDOUT_FILENO, "%ld\n", mebibytes);
  pause();
}

int main(int count, char** words) {
  signal(SIGPIPE, SIG_IGN);
  signal(SIGTERM, _exit);  // a container's first process has no default action
  const char* mode = count > 1 ? words[1] : "";
  if (strcmp(mode, "page") == 0 || strcmp(mode, "neighbour") == 0) serve(mode, NULL);
  if (strcmp(mode, "shop") == 0 && count == 3) serve(mode, words[2]);
  if (strcmp(mode, "knock") == 0 && count > 4 && count <= 4 + kMaxTargets)
    knock(words[2], words[3], words + 4, count - 4);
  if (strcmp(mode, "fill") == 0 && count == 3) fill(words[2]);
  if (strcmp(mode, "hoard") == 0 && count == 3) hoard(words[2]);
  errx(2, "wrong arguments; see the top of site.c");
}
