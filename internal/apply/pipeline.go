package apply

import (
	"context"

	"github.com/gesta-db/gesta/internal/resource"
)

// check validates a plan, and may add notes to its changes.
type check func(context.Context, *plan) error

// step is like check, but cannot fail.
type step func(context.Context, *plan)

// advice converts a step that only adds notes to a check.
func advice(s step) check {
	return func(ctx context.Context, p *plan) error {
		s(ctx, p)
		return nil
	}
}

// pipeline connects the checkers, and orders their work.
type pipeline struct {
	*typeChecker
	checkers     checkers
	permissions  permissions
	connectivity *connectivity
	// checks run before the changes are stored. Their order is that of the notes, and decides which error is reported.
	checks []check
	// waits run afterwards, until the changes have taken effect.
	waits []step
}

func newPipeline(o *Options, entities entityFinder) pipeline {
	starts := startResolver{log: o.Log}
	rules := ruleValidator{store: o.Store, validate: o.CheckRules}

	topics := &topicChecker{
		log: o.Log, handlerService: o.HandlerService, snapshotType: o.SnapshotType, estimateRemoval: o.EstimateRemoval,
		trySource: o.TrySource,
	}
	subscriptions := &subscriptionChecker{
		log: o.Log, starts: starts, stateAfter: o.StateAfter, lanes: o.Lanes, trySink: o.TrySink,
	}
	sources := &sourceChecker{
		store: o.Store, log: o.Log, starts: starts, trySource: o.TrySource, removeSource: o.RemoveSource,
	}
	access := &accessChecker{rules: rules}
	issuers := &issuerChecker{rules: rules, tryIssuer: o.TryIssuer}
	schemas := &schemaChecker{log: o.Log, waitSchemaEnforced: o.WaitSchemaEnforced}
	descriptors := &descriptorsChecker{log: o.Log}
	constraints := &uniqueChecker{log: o.Log, entities: entities, stateAfter: o.StateAfter, status: o.ConstraintStatus}
	audits := &auditChecker{nodes: o.Nodes}
	backups := &backupChecker{authorizeExternal: o.AuthorizeExternal, prepareBackup: o.PrepareBackup}
	views := &viewChecker{
		store: o.Store, log: o.Log, access: o.Access, lostByPolicy: o.LostByPolicy, self: o.Self,
		maintainsViews: o.MaintainsViews, holders: o.ViewHolders, checkSummary: o.CheckSummary,
	}
	ownerships := &ownershipChecker{tryOwners: o.TryOwners}
	all := checkers{
		resource.KindTopic:        topics,
		resource.KindSubscription: subscriptions,
		resource.KindSource:       sources,
		resource.KindAccess:       access,
		resource.KindIssuer:       issuers,
		resource.KindSchema:       schemas,
		resource.KindDescriptors:  descriptors,
		resource.KindUnique:       constraints,
		resource.KindAudit:        audits,
		resource.KindBackup:       backups,
		resource.KindView:         views,
		resource.KindOwnership:    ownerships,
	}

	p := pipeline{
		typeChecker: &typeChecker{store: o.Store, attached: o.Attached, refold: o.Refold},
		checkers:    all,
		permissions: permissions{checkers: all, access: o.Access},
		connectivity: &connectivity{
			checkers: all, self: o.Self, nodes: o.Nodes, authorizeExternal: o.AuthorizeExternal, logger: o.Logger,
		},
	}
	captured := capturedTables{checkers: all, log: o.Log, definitions: o.Definitions}
	types := &typeNotes{
		typeChecker: p.typeChecker, log: o.Log, access: o.Access, stateAfter: o.StateAfter,
	}
	p.checks = []check{
		p.permissions.authorizeReplaced,
		views.authorizeExposed,
		all.completeItems,
		sources.checkRederivations,
		subscriptions.checkTableLoops,
		topics.checkBackedTopicsEmpty,
		advice(subscriptions.noteMirrors),
		advice(subscriptions.noteDeletions),
		advice(noteMissingInputs),
		advice(descriptors.noteDescribedTopics),
		advice(views.noteViews),
		captured.check,
		ownerships.checkOwnerships,
		advice(access.noteEmptyScopes),
		advice(audits.noteCallerTopics),
		advice(subscriptions.noteKafkaLoops),
		advice(subscriptions.noteRedisPrefixes),
		advice(subscriptions.noteKeptValues),
		advice(subscriptions.noteParkedStreams),
		access.checkAccessRules,
		p.connectivity.checkAll,
		schemas.checkSchemaEdits,
		descriptors.checkDescriptorEdits,
		advice(descriptors.noteUndescribedEvents),
		schemas.validateStoredEvents,
		schemas.noteMigrations,
		topics.checkKeyCompaction,
		views.checkHistories,
		views.checkSummaries,
		constraints.tryConstraints,
		topics.noteRemovals,
		subscriptions.runTrials,
		advice(types.noteFindings),
		backups.prepareBackups, // the last that can fail, because it has an effect
	}
	p.waits = []step{audits.confirmAudit, schemas.awaitEnforcement, constraints.awaitConstraints}
	return p
}
