/*
 * A module for shared_preload_libraries that keeps a cancel from ending the wait for a synchronous standby. Without it, PostgreSQL
 * reports such a commit as successful, and a failover can lose it.
 *
 * Cancel requests, pg_cancel_backend and timeouts all arrive as SIGINT, so the module blocks that signal while a transaction commits.
 */
#include "postgres.h"

#include <signal.h>

#include "access/xact.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "tcop/pquery.h"
#include "tcop/utility.h"
#include "utils/guc.h"

PG_MODULE_MAGIC;

static bool cancellable;
static bool is_deferring;
static sigset_t cancel_signal;
static ProcessUtility_hook_type next_utility_hook;

static void
defer_cancels(void)
{
	if (cancellable)
		return;
	sigprocmask(SIG_BLOCK, &cancel_signal, NULL);
	is_deferring = true;
	/* A cancel that has already arrived would end the wait too. At this point, it can still abort the transaction. */
	CHECK_FOR_INTERRUPTS();
}

static void
resume_cancels(void)
{
	if (!is_deferring)
		return;
	is_deferring = false;
	sigprocmask(SIG_UNBLOCK, &cancel_signal, NULL);
	/* A statement that commits as it runs, such as CALL, is cancelled now. Any other client statement has already finished. */
	if (MyBackendType == B_BACKEND && ActivePortal == NULL)
		QueryCancelPending = false;
}

static void
on_transaction_event(XactEvent event, void *unused)
{
	if (event == XACT_EVENT_PRE_COMMIT || event == XACT_EVENT_PRE_PREPARE)
		defer_cancels();
	else if (event == XACT_EVENT_COMMIT || event == XACT_EVENT_PREPARE || event == XACT_EVENT_ABORT)
		resume_cancels();
}

/* COMMIT PREPARED and ROLLBACK PREPARED wait before any transaction event. The end of their own transaction resumes cancels. */
static void
on_utility(PlannedStmt *plan, const char *text, bool is_read_only, ProcessUtilityContext context, ParamListInfo parameters,
		   QueryEnvironment *environment, DestReceiver *receiver, QueryCompletion *completion)
{
	if (IsA(plan->utilityStmt, TransactionStmt))
	{
		TransactionStmtKind kind = ((TransactionStmt *) plan->utilityStmt)->kind;

		if (kind == TRANS_STMT_COMMIT_PREPARED || kind == TRANS_STMT_ROLLBACK_PREPARED)
			defer_cancels();
	}
	next_utility_hook(plan, text, is_read_only, context, parameters, environment, receiver, completion);
}

void
_PG_init(void)
{
	/* PGC_BACKEND: a connection's options can set it, but SET, ALTER ROLE and ALTER DATABASE cannot. */
	DefineCustomBoolVariable("quorate_commit.cancellable", "Lets a cancel end the wait for a synchronous standby.",
							 "The commit then succeeds with a warning, and a failover can lose it.",
							 &cancellable, false, PGC_BACKEND, 0, NULL, NULL, NULL);
	sigemptyset(&cancel_signal);
	sigaddset(&cancel_signal, SIGINT);
	RegisterXactCallback(on_transaction_event, NULL);
	next_utility_hook = ProcessUtility_hook ? ProcessUtility_hook : standard_ProcessUtility;
	ProcessUtility_hook = on_utility;
}
