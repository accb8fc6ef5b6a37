// A cluster's objects and history, as far as one reader may see them.
#pragma once

#include "bus/kit/client.h"
#include "bus/subjects.h"

namespace kubus::inquiry {

class Source {
 public:
  virtual ~Source() = default;

  // Sends a request to the store in the reader's name and waits for the answer. Returns the first
  // error of its outcomes.
  virtual Result<kit::Answer> call(wire::RequestT request) = 0;
  virtual const schema::Registry& kinds() const = 0;
  // The time that ages ("-10m") refer to, in Unix nanoseconds: now, or when the file was exported.
  virtual int64_t now_ns() = 0;
};

}  // namespace kubus::inquiry
