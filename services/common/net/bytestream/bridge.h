// Connects two streams: bytes from each go to the other, at the receiver's pace, and the end of one
// ends both.
#pragma once

#include <functional>
#include <memory>

#include "services/common/net/bytestream/stream.h"

namespace kubus::stream {

class Bridge {
 public:
  // `over` is called once, when a stream has ended; it may destroy the Bridge.
  Bridge(std::unique_ptr<Stream> a, std::unique_ptr<Stream> b,
         std::function<void(const End&)> over);
  ~Bridge();
  Bridge(const Bridge&) = delete;

 private:
  struct Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace kubus::stream
