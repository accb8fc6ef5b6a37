#include "agents/ingress/haproxy/report_reader.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>

#include "agents/ingress/config/files.h"
#include "agents/ingress/haproxy/socket.h"
#include "agents/ingress/requests/report.h"
#include "services/common/host/os/files.h"

namespace kubus::ingress {

ReportReader::~ReportReader() {
  if (socket_ >= 0 && !listener_) ::close(socket_);
  for (const Connection& connection : connections_) ::close(connection.descriptor);
}

Status ReportReader::listen(const std::string& directory) {
  if (socket_ >= 0) return {};
  std::string root = directory + "/" + kEmptyDirectory;
  if (Status s = make_directories(directory, 0700); !s) return s;
  if (Status s = make_directories(root); !s) return s;
  auto socket = listen_at(root, kReportSocket);
  if (!socket) return socket.error();
  socket_ = *socket;
  return {};
}

void ReportReader::start() {
  if (socket_ < 0 || listener_) return;
  listener_ = watch_(socket_, [this] {
    for (int fd = 0;
         (fd = ::accept4(socket_, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC)) >= 0;)
      read(connections_.insert(connections_.end(), Connection{fd}));
  });
}

// While reports come, a timer reads them in bulk. Waking up for each would cost more than the
// request itself.
void ReportReader::read(std::list<Connection>::iterator connection) {
  constexpr bus::Duration kPause = std::chrono::milliseconds(10);
  constexpr int kMaxReads = 32;
  std::array<char, 64 << 10> room;
  std::string& rest = connection->rest;
  int reads = 0;
  ssize_t size = 0;
  for (; reads < kMaxReads &&
         (size = ::recv(connection->descriptor, room.data(), room.size(), 0)) > 0;
       ++reads) {
    rest.append(room.data(), static_cast<size_t>(size));
    size_t whole = rest.rfind('\n') + 1;
    on_lines_(std::string_view(rest).substr(0, whole));
    rest.erase(0, rest.size() - whole > kMaxReportBytes ? rest.size() : whole);
  }
  if (size == 0 || (size < 0 && errno != EAGAIN && errno != EINTR)) {
    ::close(connection->descriptor);
    connections_.erase(connection);
    return;
  }
  auto again = [this, connection] { read(connection); };
  int copy = reads > 0 ? -1 : ::fcntl(connection->descriptor, F_DUPFD_CLOEXEC, 0);
  connection->watch = copy < 0 ? nullptr : watch_(copy, again);
  if (copy < 0) connection->timer = clock_.after(kPause, again);
}

}  // namespace kubus::ingress
