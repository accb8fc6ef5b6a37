// A child process as a stream: channel kIn is sent to it, kOut is received, and the stream ends
// with its exit code. It is killed when the stream is ended or destroyed, or this process ends.
// Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "services/common/net/bytestream/stream.h"

namespace boost::asio {
class io_context;
}

namespace kubus::stream {

struct ProgramOptions {
  std::vector<std::string> argv;                      // starts with a path
  std::map<std::string, std::string> variables = {};  // in addition to this process's
  std::string directory = "/";
  // False: the stream is its standard input and output. True: it is a socket at descriptor 3.
  bool third_descriptor = false;
  // A directory that it can only read, and where it can open no devices and follow no symbolic
  // links. That takes Linux 5.10, and 5.14 for mounts below it. Needs root. "": none.
  std::string without_links = {};
  // It can write there too. It waits for flock() on the directory, which it and its children hold.
  bool writes_there = false;
  // Gets the lines of the outputs that aren't the stream, cut at 4 KiB. It must not destroy the
  // stream.
  std::function<void(std::string_view)> on_line = {};
  std::function<void(int pid)> on_started = {};
  bool private_files = false;  // only their owner can read the files that it creates
  // For paths in `without_links`: the file or directory that it sees there instead.
  std::map<std::string, std::string> substitutes = {};
  bool reads_all = false;  // the stream ends only after all that the program has written to it
};

using StartProgram = std::function<Result<std::unique_ptr<Stream>>(ProgramOptions)>;

// Exit codes: 127 if the program can't be started, and 128 plus the number of a fatal signal. The
// program doesn't inherit this process's protection from the OOM killer.
Result<std::unique_ptr<Stream>> start_program(boost::asio::io_context& loop,
                                              ProgramOptions options);

// Passes bytes from one stream to another at the receiver's pace, for those who can't use a Bridge
// because they change the bytes or the end.
class Forwarder {
 public:
  Forwarder(Stream& from, Stream& to, Channel channel) : from_(from), to_(to), channel_(channel) {}
  // `received`: how many bytes of `from` these stand for.
  void pass(std::string_view bytes, size_t received) {
    owed_ += received;
    to_.write(channel_, bytes);
    if (to_.queued() < kRoomBytes) on_room();
  }
  // Must be called from the `room` handler of `to`.
  void on_room() { from_.consumed(std::exchange(owed_, 0)); }

 private:
  Stream &from_, &to_;
  Channel channel_;
  size_t owed_ = 0;
};

}  // namespace kubus::stream
