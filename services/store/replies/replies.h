// Collects answers during a turn and sends one message to each reply subject. Bodies are copied
// only into the message. Loop thread only.
#pragma once

#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "bus/ports/ports.h"
#include "schemas/lib/base/bytes.h"
#include "schemas/lib/base/result.h"
#include "services/store/audit/audit_log.h"
#include "services/store/state/view.h"

namespace kubus::store {

// A wire::Outcome before it is encoded.
struct OutcomeData {
  std::optional<Error> failure;
  Revision revision;
  Payload object;
  std::vector<Payload> items, events;
  std::string text;  // of a list's items
  std::string continue_token;
  std::string convert_to;  // with a failure: the version in which the store needs `object`
  std::string audit_text;  // of a failure whose message may quote values; not sent
  std::optional<uint64_t> remaining;
  std::vector<std::string> warnings;
  Revision head;
  uint64_t count = 0;
  std::vector<AuditEntry> refusals;
  std::vector<std::pair<Lane, Revision>> heads;
  bool created = false, gone = false, repeated = false;
  // Byte streams: the caller's ticket, and the command to the node's kubelet.
  struct Ticket {
    std::string endpoint, server_key, client_key, client_secret, id;
  };
  struct Command {
    std::string node, operation;
    Payload bytes;
  };
  Payload archive, chain;
  Revision oldest;
  std::optional<Ticket> ticket;
  std::optional<Command> command;

  size_t bytes() const;
  // Drops the bodies; a read becomes an error.
  void strip();
};

// A wire::Reply before it is encoded.
struct ReplyData {
  std::string id;
  std::optional<Error> failure;
  std::vector<OutcomeData> outcomes;
  int64_t time_ms = 0;  // for requests after their deadline: the store's clock
  uint64_t record = 0;  // of the AccessLog, which must be durable before the reply leaves

  size_t bytes() const;
};

// Returns them as a wire::Replies.
Buffer encode_replies(const std::vector<ReplyData>& replies);

class Replier {
 public:
  Replier(bus::Bus& bus, bus::Log& log) : bus_(bus), log_(log) {}

  // `to` must be a verified reply subject of the actor; "": nobody waits for the answer.
  void add(const std::string& to, ReplyData reply);
  void refuse(const std::string& to, std::string id, Error error);
  // Adds the held replies whose records are durable now.
  void release(uint64_t durable);
  // Ends all held replies: with that error or, without one, unanswered.
  void drop_held(const std::optional<Error>& error = {});
  // Sends all answers in order.
  void flush();
  uint64_t lost() const { return lost_; }
  // Added to each outcome from now on; "": none.
  void set_warning(std::string warning) { warning_ = std::move(warning); }
  // Tells clients the highest version of a request that they may send.
  void set_request_version(uint16_t version) { request_version_ = version; }

 private:
  void send(const std::string& to, std::vector<ReplyData>& replies, size_t begin, size_t end);

  bus::Bus& bus_;
  bus::Log& log_;
  std::vector<std::pair<std::string, std::vector<ReplyData>>> waiting_;
  std::unordered_map<std::string, size_t> index_;
  std::vector<std::pair<std::string, ReplyData>> held_;
  size_t held_bytes_ = 0;
  uint64_t durable_ = 0, lost_ = 0;
  std::string warning_;
  uint16_t request_version_ = 1;
};

}  // namespace kubus::store
