// The items of a list's page as JSON texts, separated by commas: wire::ListForm. One thread at a
// time.
#pragma once

#include <memory>
#include <string>

#include "schemas/lib/writer/object_writer.h"
#include "services/store/replies/replies.h"
#include "services/store/state/view.h"

namespace kubus::wire {
struct Operation;
}

namespace kubus::store {

class PageText {
 public:
  // Returns nullptr if the operation asks for FlatBuffers. kBadRequest: it asks for an unknown form
  // or version.
  static Result<std::unique_ptr<PageText>> of(const wire::Operation& op,
                                              const schema::KindInfo& kind, const bus::Ports& ports,
                                              size_t max_bytes);

  // Appends an object. Returns false if the page has others and this one doesn't fit.
  bool add(const Stored& stored);
  void clear();
  // Moves the page to the outcome.
  void move_to(OutcomeData* out);

 private:
  PageText(const schema::KindInfo& kind, writer::ObjectWriter writer, size_t max_bytes)
      : kind_(&kind), writer_(std::move(writer)), max_bytes_(max_bytes) {}

  const schema::KindInfo* kind_;  // as stored
  writer::ObjectWriter writer_;
  size_t max_bytes_;
  std::string text_;
  Payload large_;  // an object whose text exceeds a message
};

}  // namespace kubus::store
