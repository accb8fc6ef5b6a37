#include "services/store/reads/page_text.h"

#include "bus/kit/past_clock.h"
#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/base/utf8.h"

namespace kubus::store {
namespace {

// A message carries 4 MiB.
constexpr size_t kMaxItemText = 7 << 19;
constexpr size_t kShortText = 32 << 10;

}  // namespace

Result<std::unique_ptr<PageText>> PageText::of(const wire::Operation& op,
                                               const schema::KindInfo& kind,
                                               const bus::Ports& ports, size_t max_bytes) {
  if (op.form() == wire::ListForm::Objects) return std::unique_ptr<PageText>();
  if (op.form() > wire::ListForm::MAX || op.include() > wire::RowObject::MAX)
    return Error(Code::kBadRequest, "the list has an unknown form");
  std::string_view version = text_of(op.api_version());  // "apps/v1"; from older clients "v1"
  const schema::KindInfo* served = &kind;
  if (version.find('/') != version.npos) {
    served = ports.kinds.by_api_version(version, kind.kind);
  } else if (!version.empty()) {
    served = ports.kinds.by_path(kind.group, version, kind.resource);
  }
  if (served == nullptr || served->number != kind.number)
    return Error(Code::kBadRequest, kind.qualified_resource() + " are not served in version \"" +
                                        std::string(version) + "\"");
  writer::ObjectWriter writer(*served, static_cast<writer::Form>(op.form()),
                              static_cast<writer::RowObject>(op.include()),
                              kit::age_reference(ports.clock));
  return std::unique_ptr<PageText>(new PageText(kind, std::move(writer), max_bytes));
}

bool PageText::add(const Stored& stored) {
  if (!large_.empty()) return false;
  size_t before = text_.size();
  // A long text is allocated once, with room for the item that doesn't fit.
  if (before > kShortText) text_.reserve(max_bytes_ + kShortText);
  if (before != 0) text_ += ',';
  writer_.write(stored.object(*kind_), &text_);
  repair_utf8(std::span(text_).subspan(before));  // earlier releases stored any bytes
  if (text_.size() <= (before == 0 ? kMaxItemText : max_bytes_)) return true;
  text_.resize(before);
  if (before == 0) large_ = stored.bytes;
  return before == 0;
}

void PageText::clear() {
  text_.clear();
  large_ = Payload();
}

void PageText::move_to(OutcomeData* out) {
  out->text = std::move(text_);
  if (!large_.empty()) out->items.push_back(std::move(large_));
}

}  // namespace kubus::store
