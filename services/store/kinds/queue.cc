// Queue: its name is that of a NATS stream, and its subjects are those of NATS.
#include <algorithm>

#include "schemas/lib/quantity.h"
#include "services/store/kinds/checked.h"
#include "services/store/kinds/kinds.h"

namespace kubus::store::kinds {
namespace {

constexpr size_t kMaxSubjectBytes = 255, kMaxSubjects = 100;
// The server counts nanoseconds in 64 bits, and reserves each queue's size from a common limit.
constexpr int64_t kMaxQueueAge = int64_t{100} * 365 * 24 * 3600,
                  kMaxQueueBytes = int64_t{100} << 40;

bool is_token(std::string_view token) {
  bool wildcard = token == "*" || token == ">";
  return !token.empty() && (wildcard || std::ranges::all_of(token, [](unsigned char c) {
                              return c > ' ' && c != 0x7f && c != '*' && c != '>';
                            }));
}

// "" or what is wrong.
std::string check_subject(std::string_view subject) {
  if (subject.size() > kMaxSubjectBytes) return "must have at most 255 bytes";
  if (subject.starts_with('$') || subject.starts_with("_INBOX"))
    return "must not begin with $ or _INBOX, which NATS uses itself";
  if (subject.starts_with('*') || subject.starts_with('>'))
    return "must not begin with a wildcard, which would include the subjects of NATS itself";
  for (size_t start = 0;;) {
    size_t dot = std::min(subject.find('.', start), subject.size());
    std::string_view token = subject.substr(start, dot - start);
    bool last = dot == subject.size();
    if (!is_token(token) || (token == ">" && !last))
      return "must be a NATS subject: words with dots between, such as orders.new, orders.* or "
             "orders.>";
    if (last) return "";
    start = dot + 1;
  }
}

class Queue final : public KindBehaviour {
 public:
  bool has_generation() const override { return true; }
  std::string check_name(std::string_view name) const override {
    return validation::check_dns1123_label(name);
  }

  void validate(const json::object*, const json::object& object,
                FieldErrors* errors) const override {
    const Checked spec(object_in(object, "spec"), "spec", errors);
    if (spec.size("subjects") > kMaxSubjects)
      errors->too_many(spec.path("subjects"), spec.size("subjects"), kMaxSubjects);
    spec.match_each("subjects", check_subject);
    auto size = Quantity::parse(spec.text("maxBytes"));
    if (size && size->sign() <= 0) spec.invalid("maxBytes", "must be greater than 0");
    if (size && *size > Quantity::of(kMaxQueueBytes))
      spec.invalid("maxBytes", "must be at most 100Ti");
    if (spec.number("maxAgeSeconds") > kMaxQueueAge)
      spec.invalid("maxAgeSeconds", "must be at most 100 years");
  }
};

}  // namespace

KUBUS_KIND("kubus.io", Queue, Queue);

}  // namespace kubus::store::kinds
