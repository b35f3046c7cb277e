// A Valgrind tool that counts instructions, and cache lines that move between threads.
//
// It takes callgrind's client requests. A line is "fetched" when a thread touches it for the first
// time since another has written it; that write was then a "shared write". A "miss" is a fetch, or
// a line that is not in the thread's own direct-mapped cache of 1 MiB.
//
// Valgrind runs one thread at a time, and its tools have neither a C nor a C++ library.
extern "C" {
#include <pub_tool_basics.h>
// The others need that one first.
#include <callgrind.h>
#include <pub_tool_debuginfo.h>
#include <pub_tool_libcprint.h>
#include <pub_tool_machine.h>
#include <pub_tool_mallocfree.h>
#include <pub_tool_sparsewa.h>
#include <pub_tool_tooliface.h>
#include <pub_tool_transtab.h>
}

namespace {

constexpr UInt kLineBits = 6;
constexpr UInt kLinesInPage = 64;
constexpr UInt kCacheLines = 16384;
constexpr UInt kThreadsMax = 64;  // that count

struct Line {
  ULong holders;  // a bit for each thread that has touched it since the last write; 0: unwritten
};

struct Site {
  Addr address;
  ULong fetches;
  ULong misses;
  Site* next;
};

struct Thread {
  bool counts;
  ULong bit;  // 0: it has never counted
  Addr* cache;
};

bool instruments = false;
Thread threads[kThreadsMax * 2];
Thread* running = threads;
UInt threads_seen = 0;
SparseWA* pages = nullptr;
Site* sites = nullptr;
ULong instructions = 0;
ULong shared_writes = 0;

template <class T>
T* Allocate(SizeT count) {
  return static_cast<T*>(VG_(calloc)("sharing", count, sizeof(T)));
}

Line& LineAt(Addr line) {
  struct Recent {
    Addr page;
    Line* lines;
  };
  constexpr UInt kRecent = 4096;
  static Recent recents[kRecent];
  const Addr page = line / kLinesInPage;
  Recent& recent = recents[page % kRecent];
  if (recent.page != page) {
    UWord found = 0;
    if (VG_(lookupSWA)(pages, &found, page) == False) {
      found = reinterpret_cast<UWord>(Allocate<Line>(kLinesInPage));
      VG_(addToSWA)(pages, page, found);
    }
    recent = {page, reinterpret_cast<Line*>(found)};  // NOLINT(performance-no-int-to-ptr)
  }
  return recent.lines[line % kLinesInPage];
}

void Touch(Addr number, bool writes, Site& site) {
  ULong& holders = LineAt(number).holders;
  const bool fetches = holders != 0 && (holders & running->bit) == 0;
  if (fetches) {
    ++site.fetches;
    if ((holders & (holders - 1)) == 0) ++shared_writes;
    holders |= running->bit;
  }
  Addr& cached = running->cache[(number ^ number / kCacheLines) % kCacheLines];
  if (fetches || cached != number) ++site.misses;
  cached = number;
  if (writes) holders = running->bit;
}

void OnAccess(Addr address, UWord bytes, UWord writes, Site* site) {
  if (!running->counts) return;
  for (Addr line = address >> kLineBits; line <= (address + bytes - 1) >> kLineBits; ++line)
    Touch(line, writes != 0, *site);
}

void OnInstructions(UWord count) {
  if (running->counts) instructions += count;
}

template <class Function>
void AddCall(IRSB* out, Function* function, IRExpr** arguments) {
  void* const entry = VG_(fnptr_to_fnentry)(reinterpret_cast<void*>(function));
  addStmtToIRSB(out, IRStmt_Dirty(unsafeIRDirty_0_N(0, "sharing", entry, arguments)));
}

void AddAccess(IRSB* out, Addr code, IRExpr* address, IRType type, bool writes) {
  Site* const site = Allocate<Site>(1);
  *site = {code, 0, 0, sites};
  sites = site;
  AddCall(
      out, OnAccess,
      mkIRExprVec_4(address, mkIRExpr_HWord(static_cast<HWord>(sizeofIRType(type))),
                    mkIRExpr_HWord(writes ? 1 : 0), mkIRExpr_HWord(reinterpret_cast<HWord>(site))));
}

void AddInstructions(IRSB* out, HWord& count) {
  if (count != 0) AddCall(out, OnInstructions, mkIRExprVec_1(mkIRExpr_HWord(count)));
  count = 0;
}

IRSB* Instrument(VgCallbackClosure* /*closure*/, IRSB* in, const VexGuestLayout* /*layout*/,
                 const VexGuestExtents* /*extents*/, const VexArchInfo* /*host*/,
                 IRType /*guest_word*/, IRType /*host_word*/) {
  if (!instruments) return in;
  IRSB* const out = deepCopyIRSBExceptStmts(in);
  HWord count = 0;
  Addr code = 0;
  for (Int i = 0; i < in->stmts_used; ++i) {
    IRStmt* const statement = in->stmts[i];
    const auto& of = statement->Ist;
    if (statement->tag == Ist_IMark) {
      code = of.IMark.addr;
      ++count;
    } else if (statement->tag == Ist_Exit) {
      AddInstructions(out, count);
    } else if (statement->tag == Ist_WrTmp && of.WrTmp.data->tag == Iex_Load) {
      AddAccess(out, code, of.WrTmp.data->Iex.Load.addr, of.WrTmp.data->Iex.Load.ty, false);
    } else if (statement->tag == Ist_Store) {
      AddAccess(out, code, of.Store.addr, typeOfIRExpr(in->tyenv, of.Store.data), true);
    } else if (statement->tag == Ist_CAS) {
      AddAccess(out, code, of.CAS.details->addr, Ity_I8, true);
    } else if (statement->tag == Ist_LLSC) {
      AddAccess(out, code, of.LLSC.addr, Ity_I8, of.LLSC.storedata != nullptr);
    }
    addStmtToIRSB(out, statement);
  }
  AddInstructions(out, count);
  return out;
}

void OnThreadRuns(ThreadId id, ULong /*blocks*/) { running = &threads[id % (kThreadsMax * 2)]; }

Bool OnRequest(ThreadId /*id*/, UWord* arguments, UWord* /*result*/) {
  switch (arguments[0]) {
    case VG_USERREQ__TOGGLE_COLLECT:
      if (running->bit == 0)
        *running = {false, 1ULL << threads_seen++ % kThreadsMax, Allocate<Addr>(kCacheLines)};
      running->counts = !running->counts;
      return True;
    case VG_USERREQ__START_INSTRUMENTATION:
    case VG_USERREQ__STOP_INSTRUMENTATION:
      instruments = arguments[0] == VG_USERREQ__START_INSTRUMENTATION;
      VG_(discard_translations_safely)(1, ~SizeT{0} - 1, "sharing");
      return True;
    default:
      return VG_IS_TOOL_USERREQ('C', 'T', arguments[0]) ? True : False;
  }
}

void Report(Int /*exit_code*/) {
  for (const Site* site = sites; site != nullptr; site = site->next) {
    if (site->misses == 0) continue;
    const HChar* name = "?";
    (void)VG_(get_fnname)(VG_(current_DiEpoch)(), site->address, &name);
    VG_(printf)("site %llu %llu %s\n", site->fetches, site->misses, name);
  }
  VG_(printf)("totals %llu %llu\n", instructions, shared_writes);
}

void Begin() { pages = VG_(newSWA)(VG_(malloc), "sharing", VG_(free)); }

void Describe() {
  VG_(details_name)("sharing");
  VG_(details_description)("cache lines that move between threads");
  VG_(details_copyright_author)("Part of Martlet");
  VG_(details_bug_reports_to)("Martlet");
  VG_(basic_tool_funcs)(Begin, Instrument, Report);
  VG_(needs_client_requests)(OnRequest);
  VG_(track_start_client_code)(OnThreadRuns);
}

}  // namespace

extern "C" {
VG_DETERMINE_INTERFACE_VERSION(Describe)
}
