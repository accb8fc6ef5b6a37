// Standard input and output on the process's loop, which a stalled terminal doesn't block.
#pragma once

#include <boost/asio/io_context.hpp>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "schemas/lib/base/result.h"

namespace kubus::cli {

class StandardStream {
 public:
  // The destructor restores the descriptor's flags, and leaves it open.
  StandardStream(boost::asio::io_context& loop, int descriptor);
  ~StandardStream();
  StandardStream(const StandardStream&) = delete;

  // Calls `f` with the input, and once with "" at its end. Stops while paused.
  void read(std::function<void(std::string_view)> f);
  void pause(bool on);

  void write(std::string_view bytes);
  size_t queued() const;
  bool has_lost_output() const;
  // Returns why some output was lost. A reader that has left is no error.
  Status written() const;
  // Calls `f` when all output is written.
  void on_empty(std::function<void()> f);

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace kubus::cli
