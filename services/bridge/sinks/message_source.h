// Gets the messages of a Subscription: for the items of its route, with old values from the store,
// and for the Problems that are open. Loop thread only.
#pragma once

#include <memory>

#include "schemas/lib/base/lifetime.h"
#include "services/bridge/sinks/explainer.h"
#include "services/bridge/sinks/message.h"
#include "services/bridge/sinks/targets.h"

namespace kubus::bridge {

class MessageSource {
 public:
  // Is called once, possibly before the function returns; never after the source is destroyed.
  using Done = std::function<void(Result<std::vector<Message>>)>;

  // `context` must outlive the source.
  explicit MessageSource(const TargetContext& context) : context_(context) {
    if (context.explain) explainer_.emplace(context);
  }

  // Implements Sink::encode. Changes of an open Problem have no message, unless it gets worse, the
  // filter asks for changed fields, or the target groups.
  std::optional<std::string> encode(const kit::EventView& event) const;
  // Returns a message for each item. Only the first `detailed` get old values and causes.
  void read(const Items& items, size_t detailed, Done done);
  // Returns a message for each Problem that is open now and matches the filter.
  void read_open_problems(Done done);

 private:
  struct Gathering;
  std::shared_ptr<Gathering> gather(Done done) const;
  void call(wire::RequestT request, kit::Client::Done<kit::Answer> done);
  void name_standbys(std::vector<Message> messages, Done done);
  void name_applications(std::vector<Message> messages, Done done);
  void read_before(const std::shared_ptr<Gathering>& all, size_t index, kit::EventView event);
  void list_problems(const std::shared_ptr<Gathering>& all, const schema::KindInfo& kind,
                     const std::string& ns, const std::string& token);
  std::optional<Message> open_problem(const schema::KindInfo& kind, ByteView bytes) const;
  const std::string& cluster() const { return context_.client.options().cluster.value(); }

  const TargetContext& context_;
  std::optional<Explainer> explainer_;
  Lifetime lifetime_;
};

}  // namespace kubus::bridge
