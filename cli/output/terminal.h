// The terminal of `kubus exec -t` and of interactive verbs.
#pragma once

#include <termios.h>

#include <boost/asio/signal_set.hpp>
#include <functional>
#include <optional>
#include <string>

namespace kubus::cli {

class Terminal {
 public:
  explicit Terminal(boost::asio::io_context& loop) : resized_(loop) {}
  ~Terminal();  // restores the terminal
  Terminal(const Terminal&) = delete;

  static bool is_terminal(int descriptor);
  // Passes on every key, Ctrl-C too.
  void make_raw();
  // Reads single keys without echo; Ctrl-C still interrupts.
  void make_keys();
  // Calls `f` with {"Width":…,"Height":…} and a newline, now and after each change of size.
  void on_size(std::function<void(const std::string&)> f);

 private:
  void report_size();
  void wait();
  std::optional<termios> before_;
  boost::asio::signal_set resized_;
  std::function<void(const std::string&)> on_size_;
};

}  // namespace kubus::cli
