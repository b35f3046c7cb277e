// The checks that only the doctor runs. check_table.cpp says what each is for.
#pragma once

#include "host/exam.h"
#include "host/quick_checks.h"
#include "host/topology.h"

namespace martlet::doctor {

using host::Cpus;
using host::Exam;
using host::Grade;
using host::State;
using host::Texts;

// cpu_checks.cpp
void CheckQuota(Exam& exam);
void CheckSteal(Exam& exam);
void CheckIdleStates(Exam& exam);
void CheckSiblings(Exam& exam);
void CheckTick(Exam& exam);
void CheckBoost(Exam& exam);
void CheckScheduler(Exam& exam);
void CheckRealtimeThreads(Exam& exam);
void CheckWorkqueues(Exam& exam);

// network_checks.cpp
void CheckOtherInterrupts(Exam& exam);
void CheckIrqbalance(Exam& exam);
void CheckQueues(Exam& exam);
void CheckCoalescing(Exam& exam);
void CheckDrops(Exam& exam);
void CheckCardNode(Exam& exam);
void CheckReceiveSteering(Exam& exam);
void CheckSendSteering(Exam& exam);
void CheckDeferredInterrupts(Exam& exam);
void CheckEnergySaving(Exam& exam);
void CheckSoftirqs(Exam& exam);
void CheckBacklog(Exam& exam);
void CheckSlowStart(Exam& exam);

// system_checks.cpp
void CheckFileLimit(Exam& exam);
void CheckLockLimit(Exam& exam);
void CheckHugePagePool(Exam& exam);
void CheckNumaMemory(Exam& exam);
void CheckSwap(Exam& exam);
void CheckRingAllowed(Exam& exam);
void CheckRingModes(Exam& exam);
void CheckTimeKeeping(Exam& exam);
void CheckMitigations(Exam& exam);

}  // namespace martlet::doctor
