#include "services/store/engine/memory.h"

#include <atomic>

#include "schemas/lib/base/check.h"

namespace kubus::store {

// A value and its key in one buffer, shared by all copies of their node.
struct TreeEntry {
  TreeEntry(std::string_view key, ByteView value) : value_size(value.size()) {
    bytes.reserve(value.size() + key.size());
    bytes.insert(bytes.end(), value.begin(), value.end());
    bytes.insert(bytes.end(), key.begin(), key.end());
    for (char c : key) priority = (priority ^ static_cast<uint8_t>(c)) * 0x100000001b3;
    priority ^= priority >> 29;
  }
  std::string_view key() const { return as_text(bytes).substr(value_size); }
  ByteView value() const { return ByteView(bytes).first(value_size); }

  Buffer bytes;
  size_t value_size;
  uint64_t priority = 0xcbf29ce484222325;
};

// A treap with hashes of the keys as priorities: its shape depends on its content only.
struct TreeNode {
  std::shared_ptr<const TreeEntry> entry;
  Tree left, right;
  uint64_t write = 0;  // the write that created this node: only it can change the node
  uint64_t bytes = 0;  // keys and values of the subtree
  std::string_view key() const { return entry->key(); }
};

namespace {

using Entry = std::shared_ptr<const TreeEntry>;

uint64_t bytes_of(const Tree& tree) {
  return tree ? tree->bytes : 0;
}

// One write. It copies nodes of earlier writes before it changes them, and changes its own in
// place.
class Editor {
 public:
  Editor() {
    static std::atomic<uint64_t> writes;
    write_ = ++writes;
  }

  Tree put(Tree tree, Entry entry) {
    if (!tree || entry->priority > tree->entry->priority) {
      auto [low, high] = split(std::move(tree), entry->key());
      return weighed(std::make_shared<TreeNode>(
          TreeNode{std::move(entry), std::move(low), std::move(high), write_}));
    }
    auto node = own(std::move(tree));
    int order = entry->key().compare(node->key());
    if (order == 0) {
      node->entry = std::move(entry);
    } else {
      Tree& side = order < 0 ? node->left : node->right;
      side = put(std::move(side), std::move(entry));
    }
    return weighed(std::move(node));
  }

  // `key` must exist.
  Tree erase(Tree tree, std::string_view key) {
    int order = key.compare(tree->key());
    if (order == 0) return join(tree->left, tree->right);
    auto node = own(std::move(tree));
    Tree& side = order < 0 ? node->left : node->right;
    side = erase(std::move(side), key);
    return weighed(std::move(node));
  }

 private:
  std::shared_ptr<TreeNode> own(Tree tree) const {
    if (tree->write == write_) return std::const_pointer_cast<TreeNode>(std::move(tree));
    return std::make_shared<TreeNode>(TreeNode{tree->entry, tree->left, tree->right, write_});
  }

  // Sums up the node's bytes once its children are final.
  static Tree weighed(std::shared_ptr<TreeNode> node) {
    node->bytes = node->entry->bytes.size() + bytes_of(node->left) + bytes_of(node->right);
    return node;
  }

  // Splits the tree into keys below and above `key`, which it doesn't contain.
  std::pair<Tree, Tree> split(Tree tree, std::string_view key) const {
    if (!tree) return {};
    auto node = own(std::move(tree));
    if (node->key() < key) {
      auto [low, high] = split(std::move(node->right), key);
      node->right = std::move(low);
      return {weighed(std::move(node)), std::move(high)};
    }
    auto [low, high] = split(std::move(node->left), key);
    node->left = std::move(high);
    return {std::move(low), weighed(std::move(node))};
  }

  // All keys of `low` must be below those of `high`.
  Tree join(Tree low, Tree high) const {
    if (!low) return high;
    if (!high) return low;
    if (low->entry->priority >= high->entry->priority) {
      auto node = own(std::move(low));
      node->right = join(std::move(node->right), std::move(high));
      return weighed(std::move(node));
    }
    auto node = own(std::move(high));
    node->left = join(std::move(low), std::move(node->left));
    return weighed(std::move(node));
  }

  uint64_t write_ = 0;
};

const TreeNode* find(const TreeNode* at, std::string_view key) {
  while (at != nullptr) {
    int order = key.compare(at->key());
    if (order == 0) break;
    at = order < 0 ? at->left.get() : at->right.get();
  }
  return at;
}
// Returns the first node whose key is ≥ key, or > key if `strictly`.
const TreeNode* first_from(const TreeNode* at, std::string_view key, bool strictly) {
  const TreeNode* best = nullptr;
  while (at != nullptr) {
    bool in = strictly ? at->key() > key : at->key() >= key;
    if (in) best = at;
    at = in ? at->left.get() : at->right.get();
  }
  return best;
}
const TreeNode* last_below(const TreeNode* at, std::string_view key) {
  const TreeNode* best = nullptr;
  while (at != nullptr) {
    bool in = at->key() < key;
    if (in) best = at;
    at = in ? at->right.get() : at->left.get();
  }
  return best;
}

class MemoryCursor : public Cursor {
 public:
  explicit MemoryCursor(const TreeNode* root) : root_(root) {}
  void lower_bound(ByteView key) override { at_ = first_from(root_, as_text(key), false); }
  void last() override {
    at_ = root_;
    while (at_ != nullptr && at_->right) at_ = at_->right.get();
  }
  void next() override { at_ = first_from(root_, at_->key(), true); }
  void prev() override { at_ = last_below(root_, at_->key()); }
  bool valid() const override { return at_ != nullptr; }
  ByteView key() const override { return as_bytes(at_->key()); }
  ByteView value() const override { return at_->entry->value(); }

 private:
  const TreeNode* root_;
  const TreeNode* at_ = nullptr;
};

class MemorySnapshot : public Snapshot {
 public:
  explicit MemorySnapshot(std::array<Tree, kKeyspaces> roots) : roots_(std::move(roots)) {}
  std::optional<ByteView> get(Keyspace space, ByteView key) const override {
    const TreeNode* node = find(roots_[static_cast<size_t>(space)].get(), as_text(key));
    if (node == nullptr) return std::nullopt;
    return node->entry->value();
  }
  std::unique_ptr<Cursor> cursor(Keyspace space) const override {
    return std::make_unique<MemoryCursor>(roots_[static_cast<size_t>(space)].get());
  }

 private:
  std::array<Tree, kKeyspaces> roots_;
};

class MemoryEngine : public Engine {
 public:
  explicit MemoryEngine(std::shared_ptr<MemoryTables> tables) : tables_(std::move(tables)) {}

  Result<std::shared_ptr<const Snapshot>> snapshot() const override {
    return std::shared_ptr<const Snapshot>(std::make_shared<MemorySnapshot>(tables_->roots()));
  }

  Status write(std::span<const Put> puts) override {
    if (std::string failure = tables_->failure(); !failure.empty())
      return Error(Code::kUnavailable, failure);
    auto roots = tables_->roots();
    Editor editor;
    for (const Put& p : puts) {
      KUBUS_CHECK(!p.key.empty() && p.key.size() <= kMaxKey);
      Tree& root = roots[static_cast<size_t>(p.space)];
      std::string_view key = as_text(p.key);
      if (!p.erase) {
        root = editor.put(std::move(root), std::make_shared<const TreeEntry>(key, p.value));
      } else if (find(root.get(), key) != nullptr) {
        root = editor.erase(std::move(root), key);
      }
    }
    tables_->set_roots(std::move(roots));
    return {};
  }

  Status scrub() override { return {}; }
  void trim() override {}

  EngineUsage usage() const override {
    EngineUsage usage{0, uint64_t{1} << 40, tables_->disk_bytes, {}};
    auto roots = tables_->roots();
    for (size_t i = 0; i < kKeyspaces; ++i) {
      usage.tables[i] = bytes_of(roots[i]);
      usage.disk_free -= std::min(usage.disk_free, usage.tables[i]);
    }
    return usage;
  }

 private:
  std::shared_ptr<MemoryTables> tables_;
};

}  // namespace

std::array<Tree, kKeyspaces> MemoryTables::roots() const {
  std::lock_guard lock(mutex_);
  return roots_;
}
void MemoryTables::set_roots(std::array<Tree, kKeyspaces> roots) {
  std::lock_guard lock(mutex_);
  roots_ = std::move(roots);
}
void MemoryTables::set_failure(std::string failure) {
  std::lock_guard lock(mutex_);
  failure_ = std::move(failure);
}
std::string MemoryTables::failure() const {
  std::lock_guard lock(mutex_);
  return failure_;
}
bool MemoryTables::rot(Keyspace space, std::string_view key, size_t at) {
  std::lock_guard lock(mutex_);
  Tree& root = roots_[static_cast<size_t>(space)];
  const TreeNode* node = find(root.get(), key);
  if (node == nullptr || at >= node->entry->value_size) return false;
  ByteView before = node->entry->value();
  Buffer value(before.begin(), before.end());
  value[at] ^= 0x10;
  root = Editor().put(root, std::make_shared<const TreeEntry>(key, value));
  return true;
}

std::unique_ptr<Engine> open_memory(std::shared_ptr<MemoryTables> tables) {
  return std::make_unique<MemoryEngine>(std::move(tables));
}

}  // namespace kubus::store
